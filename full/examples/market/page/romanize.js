// Writes Korean place names in Latin letters, as road signs do. It follows the Revised Romanization
// of Korean (Ministry of Culture and Tourism, Proclamation 2000-8), except for the rare sound
// changes that depend on a word's origin: 학여울 becomes Hagyeoul instead of Hangnyeoul.
'use strict';

// The Latin spellings of the letters (jamo) of a Hangul syllable, in the order in which Unicode
// lists them. A final consonant takes its spelling from "linked" if a vowel follows it, and
// otherwise from "finals".
const jamo = {
  initials: 'g,kk,n,d,tt,r,m,b,pp,s,ss,,j,jj,ch,k,t,p,h'.split(','),
  vowels: 'a,ae,ya,yae,eo,e,yeo,ye,o,wa,wae,oe,yo,u,wo,we,wi,yu,eu,ui,i'.split(','),
  finals: 'k,k,k,n,n,n,t,l,k,m,l,l,l,p,l,m,p,p,t,t,ng,t,t,k,t,p,t'.split(','),
  linked: 'g,kk,ks,n,nj,n,d,r,lg,lm,lb,ls,lt,lp,r,m,b,ps,s,ss,ng,j,ch,k,t,p,'.split(','),
};

// A final consonant and the initial consonant of the next syllable can change each other's sound.
// Each key is such a pair, and its value is the spelling to use. For example, Jong-ro becomes
// Jongno, and Sin-rim becomes Sillim.
const assimilations = {
  kn: 'ngn',
  km: 'ngm',
  kr: 'ngn',
  tn: 'nn',
  tm: 'nm',
  tr: 'nn',
  pn: 'mn',
  pm: 'mm',
  pr: 'mn',
  mr: 'mn',
  ngr: 'ngn',
  nr: 'll',
  ln: 'll',
  lr: 'll',
};

// romanizeWord converts a run of Hangul syllables.
function romanizeWord(word) {
  let text = '';
  let final = -1; // index of the previous syllable's final consonant, or -1
  for (const syllable of word) {
    // NFD splits a syllable into its letters. The initials start at U+1100, the vowels at U+1161,
    // and the finals at U+11A8.
    const codes = [...syllable.normalize('NFD')].map((letter) => letter.charCodeAt(0));
    const initial = jamo.initials[codes[0] - 0x1100];
    const endings = initial === '' ? jamo.linked : jamo.finals;
    const consonants = (endings[final] ?? '') + initial;
    text += assimilations[consonants] ?? consonants;
    text += jamo.vowels[codes[1] - 0x1161];
    final = codes.length > 2 ? codes[2] - 0x11a8 : -1;
  }
  return text + (jamo.finals[final] ?? '');
}

// romanize converts the Hangul in a name, and keeps everything else. A suffix that names an
// administrative unit, such as 동 (dong), gets a hyphen: 새빛동 becomes Saebit-dong, and 역삼1동 becomes
// Yeoksam 1-dong.
function romanize(name) {
  return name
    .replace(/(특별(자치)?|광역)시$|특별자치(?=도$)/, '') // 서울특별시 is just Seoul
    .replace(/(?<=[가-힣\d])(?=[도시군구읍면리동가](?![가-힣\d]))|(?<=\d)(?=[가-힣])/g, '-')
    .replace(/(?<=[가-힣])(?=\d)/g, ' ')
    .replace(/(?<!-)[가-힣]+/g, (word) => romanizeWord(word).replace(/./, (c) => c.toUpperCase()))
    .replace(/[가-힣]+/g, romanizeWord);
}
