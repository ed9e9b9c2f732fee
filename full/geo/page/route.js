// Keeps the page's state in the URL, so that the page can be bookmarked and shared. The URL's query
// holds the route, which is what the panel shows. Its fragment holds the view as #zoom/lat/lon.
'use strict';

// The parameters of the URL's query. A missing parameter is ''.
//
//   layer, region  the layer and ID of the selected region
//   at             the date of the map, or '' for today
//   part           'data' for the list of datasets, or '' for places
let route = {};
let routeRequests = new AbortController(); // aborted when the route changes

function readRoute() {
  const query = new URLSearchParams(location.search);
  const names = ['layer', 'region', 'at', 'part'];
  route = Object.fromEntries(names.map((name) => [name, query.get(name) ?? '']));
}

// navigate changes some parameters of the route, adds a history entry and shows the new route.
function navigate(changes) {
  Object.assign(route, changes);
  const pairs = Object.entries(route).filter(([, value]) => value);
  const search = pairs.length ? '?' + new URLSearchParams(pairs) : '';
  if (search !== location.search) {
    history.pushState(null, '', location.pathname + search + location.hash);
  }
  return showRoute();
}

function saveViewInURL() {
  const { lon, lat } = unproject(view);
  const hash = fitsDataset ? '' : `#${view.z.toFixed(2)}/${lat.toFixed(5)}/${lon.toFixed(5)}`;
  if (hash !== location.hash) {
    history.replaceState(null, '', location.pathname + location.search + hash);
  }
}

// restoreViewFromURL sets the view from the URL's fragment. If that has no valid view, it shows the
// entire dataset.
function restoreViewFromURL() {
  const [z, lat, lon] = location.hash.slice(1).split('/').map(Number);
  fitsDataset = !Number.isFinite(z + lat + lon);
  if (!fitsDataset) Object.assign(view, { z, ...project(lon, lat) });
  constrainView();
}

// showRoute updates the map and the panel for the route. If moveMap is false, the map does not fly
// to the selected region.
function showRoute({ moveMap = true } = {}) {
  routeRequests.abort();
  routeRequests = new AbortController();
  const { signal } = routeRequests;

  const isDataTab = route.part === 'data';
  $('place').hidden = isDataTab;
  $('data').hidden = !isDataTab;
  $('to-place').ariaPressed = String(!isDataTab);
  $('to-data').ariaPressed = String(isDataTab);
  $('day').value = route.at || today();

  return showingErrors(async () => {
    if (dataset?.at !== route.at) {
      const isFirstLoad = !dataset;
      await loadDataset(route.at);
      if (signal.aborted) return;
      if (dataset && isFirstLoad) restoreViewFromURL();
      else if (dataset) constrainView();
      redraw();
    }
    if (isDataTab) await showDatasets();
    else await showPlace(signal, moveMap);
  });
}
