// Formats, messages, buttons and dialogs that several screens use.
'use strict';

const TOAST_MS = 8000;

const [CURRENCY, CURRENCY_SYMBOL, DECIMALS] = CURRENCY_FROM_SERVER; // see money.go
const moneyFormat = new Intl.NumberFormat(locale, { minimumFractionDigits: DECIMALS });
const formatMoney = (amount) => CURRENCY_SYMBOL + moneyFormat.format(priceText(amount));
const formatPrice = (price) => (price === 0 ? t('free') : formatMoney(price));

function formatTime(time) {
  const style = { month: 'long', day: 'numeric', hour: 'numeric', minute: '2-digit' };
  return new Date(time).toLocaleString(document.documentElement.lang, style);
}

function formatAge(time) {
  const options = { numeric: 'auto', style: 'narrow' }; // so that it fits on one line of a card
  const format = new Intl.RelativeTimeFormat(document.documentElement.lang, options);
  const minutes = Math.floor((Date.now() - new Date(time)) / 60_000);
  if (minutes < 1) return t('justNow');
  if (minutes < 60) return format.format(-minutes, 'minute');
  if (minutes < 24 * 60) return format.format(-Math.floor(minutes / 60), 'hour');
  return format.format(-Math.floor(minutes / (24 * 60)), 'day');
}

const joinFacts = (...facts) => facts.filter(Boolean).join(' · ');

const heading = (text) => make('h1', { tabIndex: -1 }, text);
const note = (text) => make('p', { className: 'note' }, text);
const field = (key, control) => make('label', {}, t(key, CURRENCY_SYMBOL), control);
const linkButton = (key, href) => make('a', { className: 'button', href, 'data-key': key }, t(key));

// dropdown returns a select element. options are pairs of a value and its text.
function dropdown(properties, options, chosen) {
  const option = ([value, text]) => make('option', { value, selected: value === chosen }, text);
  return make('select', properties, options.map(option));
}

// priceInput returns a field for a price, with or without commas. Won may have ₩ or 원.
function priceInput(value) {
  const fraction = DECIMALS > 0 ? `([.,][0-9]{1,${DECIMALS}})?` : '';
  const number = `([0-9]{1,9}|[1-9][0-9]{0,2}(,[0-9]{3}){1,2}|1,?000,?000,?000)${fraction}`;
  const amount = CURRENCY === 'KRW' ? `([₩￦] ?)?${number}( ?원)?` : number;
  return make('input', {
    name: 'price',
    value,
    required: true,
    inputMode: DECIMALS > 0 ? 'decimal' : 'numeric',
    autocomplete: 'off',
    pattern: `\\s*${amount}\\s*`,
    title: t('priceFormat', formatMoney(1e9), priceText(12500)),
  });
}

// priceText and parsePrice convert between minor units and the text of a priceInput.
const priceText = (price) => (price / 10 ** DECIMALS).toFixed(DECIMALS);
const parsePrice = (text) =>
  Math.round(text.replace(/[₩￦원]|,(?=\d{3})/g, '').replace(',', '.') * 10 ** DECIMALS);

let toastTimer;

// toast shows a message for a few seconds.
function toast(text) {
  $('notice').textContent = text;
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => $('notice').replaceChildren(), TOAST_MS);
}

// whileBusy runs a control's action, and shows an error message if the action fails. It does
// nothing if the control's previous action is still running. It marks the control with
// aria-disabled instead of disabled, because a disabled control would lose the focus.
async function whileBusy(control, action) {
  if (control.ariaDisabled) return;
  control.ariaDisabled = 'true';
  toast(''); // the last message is about an earlier action
  try {
    await action();
  } catch (error) {
    toast(describeError(error));
  } finally {
    control.ariaDisabled = null;
  }
}

// actionButton returns a button that runs an asynchronous action.
function actionButton(key, action, className) {
  const control = button(t(key), () => whileBusy(control, action), className);
  control.dataset.key = key;
  return control;
}

// askUser shows a dialog and resolves to whether the user agreed. The parameter "content" is a list
// of texts and form fields. The user can agree only when all of the fields are valid.
function askUser(title, content, agreeText) {
  const dialog = $('confirm-dialog');
  const paragraph = (part) => (typeof part === 'string' ? make('p', {}, part) : part);
  const cancel = button(t('cancel'));
  const form = make(
    'form',
    { method: 'dialog' },
    make('h2', { id: 'confirm-dialog-title' }, title),
    content.map(paragraph),
    make('button', { className: 'main-button' }, agreeText),
    cancel,
  );
  cancel.autofocus = !form.querySelector('input'); // a held Enter key must not agree
  dialog.replaceChildren(form);
  dialog.showModal();
  return new Promise((resolve) => {
    const choose = (agreed, event) => {
      event.preventDefault();
      dialog.close();
      resolve(agreed);
    };
    form.onsubmit = (event) => choose(true, event);
    cancel.onclick = dialog.oncancel = (event) => choose(false, event);
  });
}

const cancelDialog = () => $('confirm-dialog').dispatchEvent(new Event('cancel'));
