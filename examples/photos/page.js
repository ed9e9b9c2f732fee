'use strict';

const korean = {
  'Your name': '이름',
  Photo: '사진',
  Send: '보내기',
  'Sending …': '보내는 중 …',
  'Its id is {0}.': '아이디는 {0}이에요.',
  'The photo, {0} pixels wide': '너비 {0}픽셀 사진',
};
const t = translator(korean);
translateMarkup(t);

$('send').addEventListener('submit', async (event) => {
  event.preventDefault();
  const form = event.target;
  $('state').textContent = t('Sending …');
  $('sizes').replaceChildren();
  try {
    const { upload } = await import('./photos.js');
    const { id, url } = await upload(form.photo.files[0], $('name').hidden ? '' : form.user.value);
    $('state').textContent = t('Its id is {0}.', id);
    $('sizes').replaceChildren(
      ...[160, 320, 640, 1200].map((width) => show(`${url}/${width}`, width)),
    );
  } catch (error) {
    $('state').textContent = error.message;
  }
});

function show(url, width) {
  const figure = document.createElement('figure'),
    image = new Image(),
    caption = document.createElement('figcaption');
  image.alt = t('The photo, {0} pixels wide', width);
  image.src = url;
  image.addEventListener('load', () => {
    caption.textContent = `${url}: ${image.naturalWidth} × ${image.naturalHeight}`;
  });
  figure.append(image, caption);
  return figure;
}

// Without the gateway anybody says a name; behind it the session says it.
fetch('whoami')
  .then((answer) => answer.json())
  .then((who) => {
    $('name').hidden = !who.open;
  });
