// Loads the sample listings into an empty index, and shows the progress.
'use strict';

async function loadSampleListings() {
  $('demo').disabled = true;
  try {
    const response = await request('POST', 'demo', { signal: null }); // without a timeout
    $('progress').hidden = false;
    await followProgress(response);
    await loadRegions();
  } finally {
    $('demo').disabled = false;
    $('progress').hidden = true;
  }
  search();
}

// followProgress updates the progress bar until the response ends. The body is a stream of lines
// such as {"loaded":5000,"of":20000}.
async function followProgress(response) {
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let incomplete = '';
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return;
    const lines = (incomplete + value).split('\n');
    incomplete = lines.pop();
    const { loaded, of: total } = JSON.parse(lines.at(-1) || '{}');
    if (total) {
      $('progress').max = total;
      $('progress').value = loaded;
    }
  }
}

$('demo').onclick = () => showingErrors(loadSampleListings);
