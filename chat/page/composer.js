'use strict';

function startPurpose(next) {
  purpose = next;
  const m = next?.edit ?? next?.reply;
  $('purpose').hidden = !m;
  $('purpose').firstElementChild.textContent = !m
    ? ''
    : next.edit
      ? t('Editing: {0}', m.text)
      : t('Reply to {0}: {1}', m.from, m.text);
  if (next?.edit) setText(m.text);
  if (m) $('text').focus();
}

function endPurpose() {
  if (purpose?.edit) setText('');
  startPurpose(null);
}

function setText(text) {
  $('text').value = text;
  $('text').style.height = '';
  if (text) $('text').style.height = `${$('text').scrollHeight}px`;
}

function submit() {
  const text = $('text').value.trim(),
    r = room();
  if (!r || text === '') return;
  if (purpose?.edit) {
    if (text !== purpose.edit.text) change('PATCH', purpose.edit, { text });
  } else {
    r.send(text, purpose?.reply?.id);
    newFrom = undefined;
    renderNow();
    toEnd();
  }
  startPurpose(null);
  setText('');
  drafts.delete(r.id);
  typingSent = 0;
}

$('composer').onsubmit = (e) => {
  e.preventDefault();
  submit();
};
$('text').oninput = () => {
  setText($('text').value);
  if (purpose?.edit) return;
  drafts.set(current, $('text').value);
  if ($('text').value.trim()) tellTyping();
};
$('text').onkeydown = (e) => {
  if (e.isComposing || e.keyCode === 229) return; // Enter belongs to the input method while it puts a syllable together
  if (e.key === 'Enter' && !e.shiftKey && !matchMedia('(pointer: coarse)').matches) {
    e.preventDefault();
    submit();
  } else if (e.key === 'Escape' && purpose) {
    endPurpose();
  } else if (e.key === 'ArrowUp' && $('text').value === '' && room()) {
    const mine = room().messages.findLast((m) => m.from === me && !m.deleted);
    if (mine) {
      e.preventDefault();
      startPurpose({ edit: mine });
    }
  }
};
$('purpose-end').onclick = endPurpose;
$('log').onscroll = () => {
  if (atEnd()) {
    $('jump').hidden = true;
    markRead();
  }
  if ($('log').scrollTop < 150 && room()?.floor && !room().loadError && !target) loadOlder(room());
};
$('log').onkeydown = (e) => {
  // the arrows go through the messages; Tab then reaches what can be done with one
  if ((e.key !== 'ArrowUp' && e.key !== 'ArrowDown') || e.target.closest('button')) return;
  const all = [...$('messages').querySelectorAll('.message')];
  const at = all.indexOf(document.activeElement);
  const next = all[at < 0 ? all.length - 1 : at + (e.key === 'ArrowUp' ? -1 : 1)];
  if (next) {
    e.preventDefault();
    next.focus();
  }
};
$('older').onclick = () => room() && loadOlder(room());
$('jump').onclick = toEnd;
$('back').onclick = () => {
  location.hash = hashOf('');
};
$('more-rooms').onclick = () => loadRooms(roomsNext).catch(showError);
$('leave-session').onclick = () => {
  sessionStorage.removeItem('user');
  if (signedIn) return location.assign('../'); // logging out is the gateway's
  location.hash = '';
  location.reload();
};
$('join').onclick = () =>
  request('POST', pathOf('rooms', current, 'members'), { user: me }).then(openRoom, showError);
