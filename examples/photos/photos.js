// Uploads photos from a browser: import { upload } from '/photos/photos.js'.

const SIDE_MAX = 2048; // pixels; the service does not store larger photos

// upload uploads a photo and returns { id, url }. Use url as the src of an img, or append a width,
// as in url + '/320'. On failure it throws an Error with the problem's status and code.
// user is the uploader's name, and is needed only in development mode.
export async function upload(file, user) {
  const headers = user ? { 'X-User': user } : {};
  const answer = await fetch(new URL('photos', import.meta.url), {
    method: 'POST',
    headers,
    body: await smaller(file),
  });
  const body = await answer.json().catch(() => ({}));
  if (!answer.ok) {
    const message = body.detail ?? body.title ?? `The upload failed (status ${answer.status}).`;
    throw Object.assign(new Error(message), { status: answer.status, code: body.code });
  }
  return { id: body.id, url: new URL(`photos/${body.id}`, import.meta.url).pathname };
}

// smaller makes a large photo smaller before it goes over somebody's mobile network. What the browser cannot read, the service may.
async function smaller(file) {
  const picture = await createImageBitmap(file).catch(() => null); // upright
  const scale = picture ? SIDE_MAX / Math.max(picture.width, picture.height) : 1;
  if (scale >= 1) return file;
  const canvas = document.createElement('canvas');
  canvas.width = Math.max(1, Math.round(picture.width * scale));
  canvas.height = Math.max(1, Math.round(picture.height * scale));
  const pen = canvas.getContext('2d');
  pen.fillStyle = 'white'; // behind what is transparent
  pen.fillRect(0, 0, canvas.width, canvas.height);
  pen.imageSmoothingQuality = 'high';
  pen.drawImage(picture, 0, 0, canvas.width, canvas.height);
  picture.close();
  return (await new Promise((done) => canvas.toBlob(done, 'image/jpeg', 0.9))) ?? file;
}
