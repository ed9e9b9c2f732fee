package blocks

// style is the CSS of the pictures, for light and dark mode. The classes c0 to c6 distinguish
// adjacent areas.
const style = `
svg{--paper:#f8f3ea;--ink:#2c241c;--soft:#6b5f53;--water:#7fb2cc;--road:#fffdf8;--case:#cbb99f;--rail:#8d8073;--green:#a9c68d;--dot:#6b4a32;
--c0:#f2c9a0;--c1:#cfdcae;--c2:#f0dd9c;--c3:#bcd8d2;--c4:#eebfb1;--c5:#d5c8e2;--c6:#dccdb6}
@media (prefers-color-scheme:dark){svg{--paper:#191512;--ink:#f2e9de;--soft:#b0a294;--water:#3d6f8c;
--road:#8a7c6c;--case:#231d18;--rail:#9a8c7e;--green:#4c6a3a;--dot:#f0cfae;
--c0:#7a4d2a;--c1:#52613a;--c2:#75642b;--c3:#345f5a;--c4:#7a4339;--c5:#574a6b;--c6:#5a4e3f}}
path,circle{stroke-linejoin:round;stroke-linecap:round}
.c0{fill:var(--c0)}.c1{fill:var(--c1)}.c2{fill:var(--c2)}.c3{fill:var(--c3)}.c4{fill:var(--c4)}.c5{fill:var(--c5)}.c6{fill:var(--c6)}
.river{fill:none;stroke:var(--water);stroke-width:6}.stream{fill:none;stroke:var(--water);stroke-width:3}
.case{fill:none;stroke:var(--case);stroke-width:5.5}.road{fill:none;stroke:var(--road);stroke-width:3.5}
.railway{fill:none;stroke:var(--rail);stroke-width:2.5;stroke-dasharray:7 5;stroke-linecap:butt}
.green{fill:var(--green);fill-opacity:.55;stroke:var(--green);stroke-width:1.5}
.other{fill:none;stroke:var(--soft);stroke-width:2}
.border{fill:none;stroke:var(--ink);stroke-opacity:.55;stroke-width:1.6}
.cell{stroke:var(--paper);stroke-width:.7;stroke-opacity:.8}
.edge{stroke:var(--paper);stroke-width:1.5}
circle{fill:var(--dot)}
text{font:600 13px Pretendard,"Noto Sans KR","Apple SD Gothic Neo",NanumSquareRound,sans-serif;text-anchor:middle;fill:var(--ink);
paint-order:stroke;stroke:var(--paper);stroke-width:3;stroke-opacity:.8;stroke-linejoin:round}
`
