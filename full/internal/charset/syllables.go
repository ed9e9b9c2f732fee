package charset

// syllablesByScore lists the Hangul syllables that score 0, 1, 2 and 3 points as evidence of
// Korean. The score compares how often a syllable's two bytes occur in Korean text with how often
// they occur in the other encodings that were counted:
//
//   - 3 points: at least 2^3.5 times as often in Korean as in any other encoding.
//   - 2 points: at least 2^1.5 times as often.
//   - 1 point: at least as often.
//   - 0 points: less often, but the syllable is still common in Korean (1 in 10,000 or more).
//
// The counts come from half of the strings in Debian 12's message catalogs (including iso-codes)
// and half of the names in faker-js 9. They cover Korean, Chinese (GBK, Big5), Japanese (Shift JIS,
// EUC-JP), Russian (CP1251, KOI8-R, CP866), Thai, Greek, German, French, Polish and Turkish. The
// Korean counts also include half of libhangul's place names and half of hunspell-ko's words.
var syllablesByScore = [...]string{
	0: "" +
		"각간감객것겨겸곤관규극긋긴깃꺼꼬꾸끈끝끼낙납냉널넘녹농누눈뉘느늘닌님닙답댄덜덩돈돌됩둔둥" +
		"뒤들딩딱떠또뚱락람랍랑램럽련롤롬롱루룬룹른릭릿많맞맨머먹멀멸목몰몽묘묵뮤밋및밤벅벌법벗벙" +
		"보불붙빈빌빠삐샤섬셋셜셸속솔쇠숨숭싱쌍았앞액억엘역예옵옹왕울웃월육응익읽잔잘잡잭쟁적접젯" +
		"졌종좌죄죽줄즈증징짜째쩍쪽쭉찰참처철쳐촉총최축춘충츠측친칭커컨컬케켜코콘콜콩쿼큰클킴탁탕" +
		"태택터턴털테텍템토퇴팔품플핀헌험헝혜홍후휘흑희",
	1: "" +
		"값건격견곡과괄괘굴굽김깜깨께꿀꿈끄끌날낭냅너놀높뇌뉴닥닫담데덱덴델됨뒷듈든듬듯딘떡떤뜻란" +
		"랫략럭려론룡룩룰률륵린링말매맥맹멘못뭉밀방배백베벤벽변북빙빼살섭센셀셔션소솜쇄쇼숫슨싸쑥" +
		"쓰쓸압애얀언엄업엔열염엽올와완왼욕움으임입점젝족존직질짐짓짝착찾척청초취칠캐콥콰퀀큼킨탑" +
		"통퉁틀틸팡펀펄페폐포폰폴풋프피학할함합행향헛헨헬혀혈협혼홀환획횡훈휴흐힌",
	2: "" +
		"갑같걸검게결경골광괴구궁권귀근글급길까끔난냐년논는능단달댈더도독돼되된두득등따때뜨래랜량" +
		"런럼렁레렉력렬례록료르를릉리릴림립막망명몬무물바박받버범벨병복본볼봉분브블사삭새색생선성" +
		"셈손숙순술슈슬식실심십악안앙야약얄얼었영온요웅워율의이일있잠재저절져주준집차찬창채책천체" +
		"추출칙침칸칼캄쿠킬탄탈탐투튀특판퍼편폭푸풀풍필하한항했허헤혁현혹확활효흘흥히힐",
	3: "" +
		"가갈강개거계고공교국군그금기나남내네노니다당대덕동될드디라러령로류름마만메면모문미민반발" +
		"번별부비산삼상서석설세송수스습승시신아않알암양어없에여연오옥외용우운원웨위유윤은을음읍인" +
		"자작장전정제조중지진촌치카크키타트티파패평표해형호화황회",
}
