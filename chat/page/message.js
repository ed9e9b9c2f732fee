'use strict';

const closeMax = 5 * 60_000; // ms; messages closer than that stand together

function messageItem(r, m, previous, seenBy) {
  const joined = previous?.from === m.from && new Date(m.at) - new Date(previous.at) < closeMax;
  const quoted = m.reply_to && (r.known.get(m.reply_to) ?? {});
  const state = JSON.stringify([m, joined, quoted?.text, quoted?.deleted, seenBy]);
  return { key: m.id, state, build: () => messageNode(r, m, joined, quoted, seenBy) };
}

function messageNode(r, m, joined, quoted, seenBy) {
  if (m.type && !m.deleted) return noteNode(m);
  const mine = m.from === me;
  const bubble = make(
    'div',
    { className: 'bubble' },
    quoted && !m.deleted && quoteNode(quoted),
    (m.text || m.deleted) &&
      make('div', {
        className: 'text',
        textContent: m.deleted ? t('This message was deleted.') : m.text,
      }),
    ...(m.deleted ? [] : (m.attachments ?? [])).map(attachmentNode),
  );
  const meta = make(
    'div',
    { className: 'meta' },
    m.edited_at && !m.deleted && make('span', { textContent: t('edited') }),
    make('time', { textContent: clock.format(new Date(m.at)), dateTime: m.at }),
  );
  const node = make(
    'li',
    {
      className: `message${mine ? ' mine' : ''}${joined ? ' joined' : ''}${m.deleted ? ' gone' : ''}`,
      tabIndex: -1,
    },
    avatar(m.from, { small: true }),
    make(
      'div',
      {},
      make('p', { className: mine ? 'hidden-text' : 'author', textContent: m.from }),
      make('div', { className: 'row' }, bubble, meta),
      seenBy &&
        make('p', {
          className: 'seen',
          textContent: partnerIn(r) ? t('Seen') : t('Seen by {0}', seenBy.join(', ')),
        }),
      !m.deleted && actionsNode(r, m, mine),
    ),
  );
  node.dataset.id = m.id;
  return node;
}

// noteNode is a message of the system, whose type this page need not know.
function noteNode(m) {
  const node = make(
    'li',
    { className: 'message note', tabIndex: -1 },
    make(
      'div',
      {},
      make('p', { className: 'text', textContent: m.text }),
      make('time', {
        className: 'meta',
        textContent: clock.format(new Date(m.at)),
        dateTime: m.at,
      }),
    ),
  );
  node.dataset.id = m.id;
  return node;
}

const quoteNode = (quoted) =>
  make('span', {
    className: 'quote',
    textContent: quoted.deleted
      ? t('Deleted message')
      : quoted.text
        ? `${quoted.from}: ${quoted.text}`
        : t('Earlier message'),
  });

function attachmentNode({ url, type }) {
  const to = URL.canParse(url) ? new URL(url) : null;
  const text = `📎 ${to?.host ?? url} (${type})`;
  if (!to || !/^https?:$/.test(to.protocol))
    return make('span', { className: 'attachment', textContent: text });
  return make('a', {
    className: 'attachment',
    textContent: text,
    href: to.href,
    target: '_blank',
    rel: 'noopener noreferrer',
  });
}

function actionsNode(r, m, mine) {
  const mayWrite = r.kind !== 'channel' || r.owner === me;
  const bar = make(
    'div',
    { className: 'actions' },
    mayWrite &&
      make('button', { textContent: t('Reply'), onclick: () => startPurpose({ reply: m }) }),
    mine &&
      make('button', {
        className: 'edit',
        textContent: t('Edit'),
        onclick: () => startPurpose({ edit: m }),
      }),
    (mine || (r.owner === me && r.kind !== 'direct')) &&
      sureButton(t('Delete'), () => change('DELETE', m)),
  );
  return bar.children.length > 0 && bar;
}

// sureButton does its work at the second press.
function sureButton(label, action) {
  const button = make('button', { className: 'wrong-button', textContent: label });
  button.onblur = () => {
    button.textContent = label;
    delete button.dataset.sure;
  };
  button.onclick = () => {
    if (button.dataset.sure) return action();
    button.dataset.sure = 'yes';
    button.textContent = t('{0}? Confirm', label);
    button.focus(); // Safari does not by itself
  };
  return button;
}

function pendingItem(r, item) {
  return {
    key: 'pending ' + item.key,
    state: item.state + item.error,
    build: () => {
      const failed = item.state === 'failed';
      return make(
        'li',
        { className: `message mine ${failed ? 'failed' : 'waiting'}`, tabIndex: -1 },
        make(
          'div',
          {},
          make(
            'div',
            { className: 'row' },
            make(
              'div',
              { className: 'bubble' },
              make('div', { className: 'text', textContent: item.text }),
            ),
            make('div', { className: 'meta', textContent: failed ? '' : t('sending…') }),
          ),
          failed &&
            make(
              'p',
              {
                className: 'failure',
                role: 'alert',
                textContent: t('Not sent: {0}', t(item.error)),
              },
              make('button', {
                textContent: t('Try again'),
                onclick: () => {
                  r.deliver(item);
                  render();
                },
              }),
              make('button', {
                textContent: t('Discard'),
                onclick: () => {
                  r.discard(item);
                  render();
                },
              }),
            ),
        ),
      );
    },
  };
}
