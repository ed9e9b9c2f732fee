package e2e

import "testing"

// TestChatPageSendsInOrder fails the first attempts to send, with short delays between them.
func TestChatPageSendsInOrder(t *testing.T) {
	t.Parallel()
	_, minji, junho := startDirectChat(t)
	minji.runJS(`(() => {
		const { fetch, setTimeout } = window;
		let failed = false;
		window.fetch = async (url, options) => {
			if (options?.method !== 'POST' || !String(url).endsWith('/messages') || !faults.length) {
				return fetch(url, options);
			}
			failed = true;
			const status = faults.pop();
			if (status) return new Response('{}', { status });
			throw new TypeError('offline');
		};
		window.setTimeout = (f, ms) => {
			const isBackoff = failed && f.name === '' && String(f).includes('[native code]');
			return setTimeout(f, isBackoff ? 0 : ms);
		};
		window.faults = Array(8).fill(0);
		['one', 'two', 'three'].forEach((text) => currentRoom().send(text));
	})()`)
	junho.waitForMessages("one", "two", "three")

	minji.runJS(`(() => {
		window.faults = Array(5).fill(503);
		['four', 'five'].forEach((text) => currentRoom().send(text));
	})()`)
	minji.waitFor("two failed messages", "document.querySelectorAll('.failure').length === 2")
	minji.pressMessageButton("four", "Try again")
	junho.waitForMessages("one", "two", "three", "four")
}

func TestChatPageFollowsBlocksOfOtherDevices(t *testing.T) {
	t.Parallel()
	_, minji, _ := startDirectChat(t)
	minji.runJS("void chat.request('PUT', 'blocks/junho')")
	minji.waitFor("the notice about the block", "$('composer').hidden && !$('unblock').hidden")
	minji.runJS("void chat.request('DELETE', 'blocks/junho')")
	minji.waitFor("the composer", "!$('composer').hidden")
}
