package nfc

// These tables are generated from UnicodeData.txt and CompositionExclusions.txt of Unicode 15.0,
// the same version as Go's package unicode. They contain the canonical decompositions and combining
// classes. Uppercase letters are omitted, except for İ, whose lowercase form is i. Entries are
// separated by spaces.

// In compositions, each entry is a combining character, followed by pairs of a base character and
// their composition.
const compositions = "" +
	"\u0300aàeèiìoòuùüǜnǹеѐиѝēḕōṑwẁâầăằêềôồơờưừyỳἀἂἁἃἐἒἑἓἠἢἡἣἰἲἱἳὀὂὁὃὐὒὑὓὠὢὡὣαὰεὲηὴιὶοὸυὺωὼ᾿῍ϊῒ῾῝ϋῢ¨῭ \u0301aáeéiíoóuúyýcćlĺnńrŕsś" +
	"zźüǘgǵåǻæǽøǿ¨΅ϊΐαάεέηήιίϋΰοόυύωώϒϓгѓкќçḉēḗïḯkḱmḿõṍōṓpṕũṹwẃâấăắêếôốơớưứἀἄἁἅἐἔἑἕἠἤἡἥἰἴἱἵὀὄὁὅὐὔὑὕὠὤὡὥ᾿῎῾῞ \u0302aâeêiîoôuûcĉgĝhĥ" +
	"jĵsŝwŵyŷzẑạậẹệọộ \u0303aãnñoõiĩuũvṽâẫăẵeẽêễôỗơỡưữyỹ \u0304aāeēiīoōuūüǖäǟȧǡæǣǫǭöȫõȭȯȱyȳиӣуӯgḡḷḹṛṝαᾱιῑυῡ \u0306aăeĕgğiĭoŏuŭийуў" +
	"жӂаӑеӗȩḝạặαᾰιῐυῠ \u0307cċeėgġIİzżaȧoȯbḃdḋfḟhḣmṁnṅpṗrṙsṡśṥšṧṣṩtṫwẇxẋyẏſẛ \u0308aäeëiïoöuüyÿιϊυϋϒϔеёіїаӓәӛжӝзӟиӥоӧөӫэӭуӱчӵыӹhḧõ" +
	"ṏūṻwẅxẍtẗ \u0309aảâẩăẳeẻêểiỉoỏôổơởuủưửyỷ \u030aaåuůwẘyẙ \u030boőuűуӳ \u030ccčdďeělľnňrřsštťzžaǎiǐoǒuǔüǚgǧkǩʒǯjǰhȟ \u030faȁeȅi" +
	"ȉoȍrȑuȕѵѷ \u0311aȃeȇiȋoȏrȓuȗ \u0313αἀεἐηἠιἰοὀυὐωὠρῤ \u0314αἁεἑηἡιἱοὁυὑωὡρῥ \u031boơuư \u0323bḅdḍhḥkḳlḷmṃnṇrṛsṣtṭvṿwẉzẓaạeẹiịo" +
	"ọơợuụưựyỵ \u0324uṳ \u0325aḁ \u0326sștț \u0327cçgģkķlļnņrŗsştţeȩdḑhḩ \u0328aąeęiįuųoǫ \u032ddḓeḙlḽnṋtṱuṷ \u032ehḫ \u0330eḛiḭuṵ" +
	" \u0331bḇdḏkḵlḻnṉrṟtṯzẕhẖ \u0338←↚→↛↔↮⇐⇍⇔⇎⇒⇏∃∄∈∉∋∌∣∤∥∦∼≁≃≄≅≇≈≉=≠≡≢≍≭<≮>≯≤≰≥≱≲≴≳≵≶≸≷≹≺⊀≻⊁⊂⊄⊃⊅⊆⊈⊇⊉⊢⊬⊨⊭⊩⊮⊫⊯≼⋠≽⋡⊑⋢⊒⋣⊲⋪⊳⋫⊴⋬⊵⋭ " +
	"\u0342ἀἆἁἇἠἦἡἧἰἶἱἷὐὖὑὗὠὦὡὧαᾶ¨῁ηῆ᾿῏ιῖϊῗ῾῟υῦϋῧωῶ \u0345ἀᾀἁᾁἂᾂἃᾃἄᾄἅᾅἆᾆἇᾇἠᾐἡᾑἢᾒἣᾓἤᾔἥᾕἦᾖἧᾗὠᾠὡᾡὢᾢὣᾣὤᾤὥᾥὦᾦὧᾧὰᾲαᾳάᾴᾶᾷὴῂηῃήῄῆῇὼῲωῳώῴῶῷ" +
	" \u0653\u0627\u0622 \u0654\u0627\u0623\u0648\u0624\u064a\u0626\u06d5\u06c0\u06c1\u06c2\u06d2\u06d3 \u0655\u0627\u0625 \u093c" +
	"\u0928\u0929\u0930\u0931\u0933\u0934 \u09be\u09c7\u09cb \u09d7\u09c7\u09cc \u0b3e\u0b47\u0b4b \u0b56\u0b47\u0b48 \u0b57\u0b47" +
	"\u0b4c \u0bbe\u0bc6\u0bca\u0bc7\u0bcb \u0bd7\u0b92\u0b94\u0bc6\u0bcc \u0c56\u0c46\u0c48 \u0cc2\u0cc6\u0cca \u0cd5\u0cbf\u0cc0" +
	"\u0cc6\u0cc7\u0cca\u0ccb \u0cd6\u0cc6\u0cc8 \u0d3e\u0d46\u0d4a\u0d47\u0d4b \u0d57\u0d46\u0d4c \u0dca\u0dd9\u0dda\u0ddc\u0ddd " +
	"\u0dcf\u0dd9\u0ddc \u0ddf\u0dd9\u0dde \u102e\u1025\u1026 \u1b35ᬅᬆᬇᬈᬉᬊᬋᬌᬍᬎᬑᬒ\u1b3a\u1b3b\u1b3c\u1b3d\u1b3e\u1b40\u1b3f\u1b41" +
	"\u1b42\u1b43 \u3099かがきぎくぐけげこごさざしじすずせぜそぞただちぢつづてでとどはばひびふぶへべほぼうゔゝゞカガキギクグケゲコゴサザシジスズセゼソゾタダチヂツヅテデトドハバヒビフブヘベホボウヴワヷヰヸヱヹヲヺヽヾ \u309aはぱひ" +
	"ぴふぷへぺほぽハパヒピフプヘペホポ \U000110ba\U00011099\U0001109a\U0001109b\U0001109c\U000110a5\U000110ab \U00011127\U00011131\U0001112e" +
	"\U00011132\U0001112f \U0001133e\U00011347\U0001134b \U00011357\U00011347\U0001134c \U000114b0\U000114b9\U000114bc \U000114ba" +
	"\U000114b9\U000114bb \U000114bd\U000114b9\U000114be \U000115af\U000115b8\U000115ba\U000115b9\U000115bb \U00011930\U00011935" +
	"\U00011938"

// In decompositions, each entry is a character that is excluded from composition, followed by its
// parts.
const decompositions = "" +
	"\u0344\u0308\u0301 \u0958\u0915\u093c \u0959\u0916\u093c \u095a\u0917\u093c \u095b\u091c\u093c \u095c\u0921\u093c " +
	"\u095d\u0922\u093c \u095e\u092b\u093c \u095f\u092f\u093c \u09dc\u09a1\u09bc \u09dd\u09a2\u09bc \u09df\u09af\u09bc " +
	"\u0a33\u0a32\u0a3c \u0a36\u0a38\u0a3c \u0a59\u0a16\u0a3c \u0a5a\u0a17\u0a3c \u0a5b\u0a1c\u0a3c \u0a5e\u0a2b\u0a3c " +
	"\u0b5c\u0b21\u0b3c \u0b5d\u0b22\u0b3c \u0f43\u0f42\u0fb7 \u0f4d\u0f4c\u0fb7 \u0f52\u0f51\u0fb7 \u0f57\u0f56\u0fb7 " +
	"\u0f5c\u0f5b\u0fb7 \u0f69\u0f40\u0fb5 \u0f73\u0f71\u0f72 \u0f75\u0f71\u0f74 \u0f76\u0fb2\u0f80 \u0f78\u0fb3\u0f80 " +
	"\u0f81\u0f71\u0f80 \u0f93\u0f92\u0fb7 \u0f9d\u0f9c\u0fb7 \u0fa2\u0fa1\u0fb7 \u0fa7\u0fa6\u0fb7 \u0fac\u0fab\u0fb7 " +
	"\u0fb9\u0f90\u0fb5 \u1f71α\u0301 \u1f73ε\u0301 \u1f75η\u0301 \u1f77ι\u0301 \u1f79ο\u0301 \u1f7bυ\u0301 \u1f7dω\u0301 " +
	"\u1fd3ι\u0308\u0301 \u1fe3υ\u0308\u0301 \u1fee¨\u0301 \u2adc⫝\u0338 \ufb1d\u05d9\u05b4 \ufb1f\u05f2\u05b7 " +
	"\ufb2a\u05e9\u05c1 \ufb2b\u05e9\u05c2 \ufb2c\u05e9\u05bc\u05c1 \ufb2d\u05e9\u05bc\u05c2 \ufb2e\u05d0\u05b7 " +
	"\ufb2f\u05d0\u05b8 \ufb30\u05d0\u05bc \ufb31\u05d1\u05bc \ufb32\u05d2\u05bc \ufb33\u05d3\u05bc \ufb34\u05d4\u05bc " +
	"\ufb35\u05d5\u05bc \ufb36\u05d6\u05bc \ufb38\u05d8\u05bc \ufb39\u05d9\u05bc \ufb3a\u05da\u05bc \ufb3b\u05db\u05bc " +
	"\ufb3c\u05dc\u05bc \ufb3e\u05de\u05bc \ufb40\u05e0\u05bc \ufb41\u05e1\u05bc \ufb43\u05e3\u05bc \ufb44\u05e4\u05bc " +
	"\ufb46\u05e6\u05bc \ufb47\u05e7\u05bc \ufb48\u05e8\u05bc \ufb49\u05e9\u05bc \ufb4a\u05ea\u05bc \ufb4b\u05d5\u05b9 " +
	"\ufb4c\u05d1\u05bf \ufb4d\u05db\u05bf \ufb4e\u05e4\u05bf \U0001d15e\U0001d157\U0001d165 \U0001d15f\U0001d158\U0001d165 " +
	"\U0001d160\U0001d158\U0001d165\U0001d16e \U0001d161\U0001d158\U0001d165\U0001d16f \U0001d162\U0001d158\U0001d165\U0001d170 " +
	"\U0001d163\U0001d158\U0001d165\U0001d171 \U0001d164\U0001d158\U0001d165\U0001d172 \U0001d1bb\U0001d1b9\U0001d165 " +
	"\U0001d1bc\U0001d1ba\U0001d165 \U0001d1bd\U0001d1b9\U0001d165\U0001d16e \U0001d1be\U0001d1ba\U0001d165\U0001d16e " +
	"\U0001d1bf\U0001d1b9\U0001d165\U0001d16f \U0001d1c0\U0001d1ba\U0001d165\U0001d16f"

// In marks, each entry is a combining class and the hexadecimal ranges of its characters. The entry
// for class 0 lists characters that combine despite their class, and variation selectors.
const marks = "" +
	"0:9be,9d7,b3e,b56-b57,bbe,bd7,cc2,cd5-cd6,d3e,d57,dcf,ddf,f73,f75,f81,102e,1161-1175,11a8-11c2,1b35,20e3,fe00-fe0f,ff9e-ff9f," +
	"11127,1133e,11357,114b0,114ba,114bd,115af,11930,e0100-e01ef 1:334-338,1cd4,1ce2-1ce8,20d2-20d3,20d8-20da,20e5-20e6,20ea-20eb," +
	"10a39,16af0-16af4,1bc9e,1d167-1d169 6:16ff0-16ff1 7:93c,9bc,a3c,abc,b3c,c3c,cbc,1037,1b34,1be6,1c37,a9b3,110ba,11173,111ca,11" +
	"236,112e9,1133b-1133c,11446,114c3,115c0,116b7,1183a,11943,11d42,1e94a 8:3099-309a 9:94d,9cd,a4d,acd,b4d,bcd,c4d,ccd,d3b-d3c,d" +
	"4d,dca,e3a,eba,f84,1039-103a,1714-1715,1734,17d2,1a60,1b44,1baa-1bab,1bf2-1bf3,2d7f,a806,a82c,a8c4,a953,a9c0,aaf6,abed,10a3f," +
	"11046,11070,1107f,110b9,11133-11134,111c0,11235,112ea,1134d,11442,114c2,115bf,1163f,116b6,1172b,11839,1193d-1193e,119e0,11a34" +
	",11a47,11a99,11c3f,11d44-11d45,11d97,11f41-11f42 10:5b0 11:5b1 12:5b2 13:5b3 14:5b4 15:5b5 16:5b6 17:5b7 18:5b8,5c7 19:5b9-5b" +
	"a 20:5bb 21:5bc 22:5bd 23:5bf 24:5c1 25:5c2 26:fb1e 27:64b,8f0 28:64c,8f1 29:64d,8f2 30:618,64e 31:619,64f 32:61a,650 33:651 " +
	"34:652 35:670 36:711 84:c55 91:c56 103:e38-e39 107:e48-e4b 118:eb8-eb9 122:ec8-ecb 129:f71 130:f72,f7a-f7d,f80 132:f74 202:32" +
	"1-322,327-328,1dd0 214:1dce 216:31b,f39,1d165-1d166,1d16e-1d172 218:1dfa,302a 220:316-319,31c-320,323-326,329-333,339-33c,347" +
	"-349,34d-34e,353-356,359-35a,591,596,59b,5a2-5a7,5aa,5c5,655-656,65c,65f,6e3,6ea,6ed,731,734,737-739,73b-73c,73e,742,744,746," +
	"748,7f2,7fd,859-85b,899-89b,8cf-8d3,8e3,8e6,8e9,8ed-8ef,8f6,8f9-8fa,952,f18-f19,f35,f37,fc6,108d,193b,1a18,1a7f,1ab5-1aba,1ab" +
	"d,1abf-1ac0,1ac3-1ac4,1aca,1b6c,1cd5-1cd9,1cdc-1cdf,1ced,1dc2,1dca,1dcf,1df9,1dfd,1dff,20e8,20ec-20ef,a92b-a92d,aab4,fe27-fe2" +
	"d,101fd,102e0,10a0d,10a3a,10ae6,10efd-10eff,10f46-10f47,10f4b,10f4d-10f50,10f83,10f85,1d17b-1d182,1d18a-1d18b,1e4ee,1e8d0-1e8" +
	"d6 222:59a,5ad,1939,302d 224:302e-302f 226:1d16d 228:5ae,18a9,1df7-1df8,302b 230:300-314,33d-344,346,34a-34c,350-352,357,35b," +
	"363-36f,483-487,592-595,597-599,59c-5a1,5a8-5a9,5ab-5ac,5af,5c4,610-617,653-654,657-65b,65d-65e,6d6-6dc,6df-6e2,6e4,6e7-6e8,6" +
	"eb-6ec,730,732-733,735-736,73a,73d,73f-741,743,745,747,749-74a,7eb-7f1,7f3,816-819,81b-823,825-827,829-82d,898,89c-89f,8ca-8c" +
	"e,8d4-8e1,8e4-8e5,8e7-8e8,8ea-8ec,8f3-8f5,8f7-8f8,8fb-8ff,951,953-954,9fe,f82-f83,f86-f87,135d-135f,17dd,193a,1a17,1a75-1a7c," +
	"1ab0-1ab4,1abb-1abc,1ac1-1ac2,1ac5-1ac9,1acb-1ace,1b6b,1b6d-1b73,1cd0-1cd2,1cda-1cdb,1ce0,1cf4,1cf8-1cf9,1dc0-1dc1,1dc3-1dc9," +
	"1dcb-1dcc,1dd1-1df5,1dfb,1dfe,20d0-20d1,20d4-20d7,20db-20dc,20e1,20e7,20e9,20f0,2cef-2cf1,2de0-2dff,a66f,a674-a67d,a69e-a69f," +
	"a6f0-a6f1,a8e0-a8f1,aab0,aab2-aab3,aab7-aab8,aabe-aabf,aac1,fe20-fe26,fe2e-fe2f,10376-1037a,10a0f,10a38,10ae5,10d24-10d27,10e" +
	"ab-10eac,10f48-10f4a,10f4c,10f82,10f84,11100-11102,11366-1136c,11370-11374,1145e,16b30-16b36,1d185-1d189,1d1aa-1d1ad,1d242-1d" +
	"244,1e000-1e006,1e008-1e018,1e01b-1e021,1e023-1e024,1e026-1e02a,1e08f,1e130-1e136,1e2ae,1e2ec-1e2ef,1e4ef,1e944-1e949 232:315" +
	",31a,358,1df6,302c,1e4ec-1e4ed 233:35c,35f,362,1dfc 234:35d-35e,360-361,1dcd 240:345"
