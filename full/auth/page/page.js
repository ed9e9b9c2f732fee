// Starts the account page. The other scripts in this directory have its sections.
'use strict';

function openLoginPage() {
  location.replace('login' + location.search + location.hash);
}

async function start() {
  // Invitations, reset links and other sites' login links point to this page, but the login page
  // handles them.
  const isLoginLink =
    /[?&]next=/.test(location.search) || /[#&](reset|invitation)=/.test(location.hash);
  if (isLoginLink) return openLoginPage();
  let caller;
  try {
    caller = await request('GET', 'whoami');
  } catch (error) {
    if (error.status === 401) return openLoginPage();
    throw error;
  }
  $('app').hidden = false;
  runAction('sessions', null, loadSessions);
  runAction('methods', null, loadMethods);
  runAction('consents', null, loadConsents);
  if (caller.scope.includes('admin')) showAdminSections();
  // If the header lists services, its menu already has a logout button.
  $('log-out').hidden = (await siteHeader.services).size > 0;
}

translateMarkup(t);
siteHeader.setTitle(t('Account'));
runAction('page', null, start);
