// Writes Korean place names in Latin letters, as road signs do. It follows the Revised Romanization
// of Korean (Ministry of Culture and Tourism, Proclamation 2000-8), except for the rare sound
// changes that depend on a word's origin: 학여울 becomes Hagyeoul instead of Hangnyeoul.
'use strict';

// The spellings of a syllable's letters, in the order of Unicode's conjoining jamo. A final
// consonant is spelled as in "linked" if a vowel follows it, and otherwise as in "finals".
const jamo = {
  initials: 'g,kk,n,d,tt,r,m,b,pp,s,ss,,j,jj,ch,k,t,p,h'.split(','),
  vowels: 'a,ae,ya,yae,eo,e,yeo,ye,o,wa,wae,oe,yo,u,wo,we,wi,yu,eu,ui,i'.split(','),
  finals: 'k,k,k,n,n,n,t,l,k,m,l,l,l,p,l,m,p,p,t,t,ng,t,t,k,t,p,t'.split(','),
  linked: 'g,kk,ks,n,nj,n,d,r,lg,lm,lb,ls,lt,lp,r,m,b,ps,s,ss,ng,j,ch,k,t,p,'.split(','),
};

// How a final consonant and the next initial change each other, as in Jongno and Sillim.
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
  let final = -1; // the previous syllable's final consonant, if it has one
  for (const syllable of word) {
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

// romanize converts the Hangul in a name, and keeps everything else. An administrative unit gets a
// hyphen: 새빛동 becomes Saebit-dong, and 역삼1동 becomes Yeoksam 1-dong.
function romanize(name) {
  return name
    .replace(/(?<=[가-힣\d])(?=[도시군구읍면리동가](?![가-힣\d]))|(?<=\d)(?=[가-힣])/g, '-')
    .replace(/(?<=[가-힣])(?=\d)/g, ' ')
    .replace(/(?<!-)[가-힣]+/g, (word) => romanizeWord(word).replace(/./, (c) => c.toUpperCase()))
    .replace(/[가-힣]+/g, romanizeWord);
}
