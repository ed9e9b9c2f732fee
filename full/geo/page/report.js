// A dataset's build report, which lists the problems in the uploaded file and has pictures of how
// neighborhoods were divided.
'use strict';

// loadReport fetches a dataset's report, and returns its element.
async function loadReport(version) {
  const { counts, findings, pictures } = await getJSON(`datasets/${version}/report`);
  const thumbnails = pictures.map((name) => thumbnailButton(version, name));
  const sections = Object.entries(counts).map(([kind, count]) =>
    make(
      'details',
      {},
      make('summary', {}, `${kind} `, make('small', {}, numberFormat.format(count))),
      findingList(findings.filter((finding) => finding.kind === kind)),
    ),
  );
  return make(
    'div',
    {},
    make('div', { className: 'pictures' }, thumbnails),
    sections,
    sections.length === 0 && hint(t('noProblems')),
  );
}

function findingList(findings) {
  return rowList(findings, (finding) => ({
    text: finding.feature || t('showLocation'),
    note: finding.refused ? t('dropped') : '',
    detail: finding.detail,
    onSelect: () => flyToLocation(finding),
  }));
}

function thumbnailButton(version, name) {
  const src = `datasets/${version}/pictures/${encodeURIComponent(name)}`;
  const node = button('', () => showPicture(src, name));
  node.append(make('img', { src, alt: '' }), name);
  return node;
}

function showPicture(src, name) {
  Object.assign($('picture').querySelector('img'), { src, alt: name });
  $('picture').querySelector('h2').textContent = name;
  $('picture').showModal();
}
