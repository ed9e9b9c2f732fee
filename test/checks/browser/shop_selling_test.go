package browser

// These tests use the shop's page as a seller, and as its administrator.

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/chromedp"

	"dongne/test/checks/internal/product"
)

func TestShopEditOwnListings(t *testing.T) {
	t.Parallel()
	inBothModes(t, func(t *testing.T, shop runningShop) {
		shop.addUser("anna")
		shop.addUser("bo")
		shop.list("bo:cup", "Cup", 1)
		anna := shop.visit("anna")
		const description = "<b>Seven</b> gears.\n새 타이어"
		anna.runJS(`sell.description.value = ` + quoted(description) + `, sell.price.value = '500'`)
		anna.retypeAndEnter("#sell [name=item]", "Bike")
		anna.showsTitles("Bike", "Cup")
		bo := shop.visit("bo")
		bo.press("#listings summary")
		bo.shows("#listings", description)
		bo.pressInRow("listings", "Bike", "Chat")
		bo.submit("#send", "text", "Is it red?")

		shop.moveEast(anna)
		anna.submit("#sell", "item", "Lamp", "price", "0")
		anna.showsTitles("Lamp")
		anna.search("piano")
		anna.chooseScope("own")
		anna.showsTitles("Lamp", "Bike")

		// Edit asks before it replaces a draft, and Cancel changes nothing.
		anna.runJS(`sell.item.value = 'Draft', confirm = () => false, listings.querySelector('button').click()`)
		anna.wantJS(`sell.item.value`, "Draft")
		anna.pressInRow("listings", "Lamp", "Edit")
		anna.wantJS(`[sell.item.value, sell.price.value, save.textContent]`, "Lamp,0,Save")
		anna.press("#cancel")
		anna.wantJS(`[sell.item.value, save.textContent, cancel.hidden]`, ",Sell,true")

		// The edit keeps the listing's description, region and conversation.
		anna.pressInRow("listings", "Bike", "Edit")
		anna.checkBothWidths("edit")
		anna.retype("#sell [name=price]", "400")
		anna.retypeAndEnter("#sell [name=item]", "Red bike")
		anna.showsTitles("Red bike", "Lamp")
		bo.reload()
		bo.shows("#listings li", "Red bike\n₩400")
		bo.wantJS(`listings.querySelector('summary').textContent`, description)
		bo.pressInRow("listings", "Red bike", "Chat")
		bo.shows("#messages", "Is it red?")

		// A rejected edit keeps its text.
		anna.pressInRow("listings", "Red bike", "Edit")
		anna.runJS(`sell.description.value = ` + quoted(strings.Repeat("가", 1366)))
		anna.press("#save")
		anna.shows("#status", "Shorten the description by at least 1%.")
		anna.wantJS(`sell.description.value.length`, "1366")
		bo.pressInRow("listings", "Red bike", "Buy")
		anna.shows("#status", "bo paid you")
		anna.retype("#sell [name=description]", "Cheap")
		anna.press("#save")
		anna.shows("#status", "This item is already sold.")
		anna.press("#cancel")

		// An edit does not undo the administrator's removal.
		anna.pressInRow("listings", "Lamp", "Edit")
		anna.retype("#sell [name=description]", "Bright")
		shop.visit("admin").pressInRow("listings", "Lamp", "Remove")
		anna.press("#save")
		anna.shows("#status", "This item is no longer for sale.")
		anna.updateListings()
		anna.showsTitles()
	})
}

func TestShopEachListingHasItsOwnConversation(t *testing.T) {
	t.Parallel()
	inBothModes(t, func(t *testing.T, shop runningShop) {
		shop.addUser("anna")
		shop.addUser("bo")
		shop.list("anna:1", "Bike", 500)
		shop.list("anna:2", "Lamp", 500)
		anna, bo := shop.visit("anna"), shop.visit("bo")
		chat := func(list, title, text string) {
			t.Helper()
			bo.pressInRow(list, title, "Chat")
			bo.submit("#send", "text", text)
			bo.waitFor("only "+text, `messages.children.length === 1 && messages.innerText.endsWith(`+quoted(text)+`)`)
		}
		chat("listings", "Bike", "About the first bike")
		bo.pressInRow("listings", "Bike", "Buy")
		bo.pressInRow("listings", "Lamp", "Buy")
		chat("sales", "Lamp", "About the lamp")
		shop.list("anna:3", "Bike", 500)
		bo.updateAll()
		chat("listings", "Bike", "About the second bike")

		anna.pressInRow("sales", "Bike", "Chat")
		anna.shows("#messages", "About the first bike")
		anna.pressInRow("sales", "Lamp", "Chat")
		anna.shows("#messages", "About the lamp")
		anna.wantJS(roomCountJS, "3")
	})
}

// uploadOneRegion replaces the borders with a region that does not contain the user's position.
func (s runningShop) uploadOneRegion() {
	s.admin.UploadBorders(triangle("t", "Tower", 50))
}

const asksForNoPlaceJS = `!move.checkVisibility() && !place.checkVisibility() &&
	![...document.querySelectorAll('.note')].some((note) => note.textContent.includes('position'))`

func TestShopWithOneRegion(t *testing.T) {
	t.Parallel()
	inBothModes(t, func(t *testing.T, shop runningShop) {
		shop.addUser("anna")
		shop.list("anna:old", "Old", 1)
		shop.uploadOneRegion()
		anna := shop.visit("anna")
		anna.shows("#region", "Tower")
		anna.submit("#sell", "item", "Sofa", "price", "7")
		anna.showsTitles("Sofa")
		anna.wantJS(asksForNoPlaceJS, "true")

		// An edit brings back a listing that the new borders have hidden.
		anna.chooseScope("own")
		anna.pressInRow("listings", "Old", "Edit")
		anna.press("#save")
		anna.chooseScope("nearby")
		anna.shows("#region", "Tower")
		anna.showsTitles("Old", "Sofa")
	})
}

// The demo always has borders.
func TestShopWithoutBorders(t *testing.T) {
	t.Parallel()
	shop := startShop(t)
	shop.list("bo:1", "Cup", 1) // in the region w
	anna := shop.signUp("anna", browser.PermissionSettingDenied)
	anna.submit("#sell", "item", "Sofa", "price", "7")
	anna.showsTitles("Sofa", "Cup")
	anna.wantJS(asksForNoPlaceJS, "true")

	// The first borders hide none of the page's listings, and an open page can still sell.
	shop.uploadOneRegion()
	anna.submit("#sell", "item", "Lamp", "price", "7")
	anna.showsTitles("Lamp", "Sofa")
	shop.uploadBorders("w", "West")
	anna.setPositionPermission(browser.PermissionSettingGranted)
	anna.reload()
	anna.showsTitles("Sofa", "Cup")
	shop.moveEast(anna)
	anna.showsTitles("Sofa")
	anna.pressInRow("listings", "Sofa", "Edit")
	anna.press("#save")
	shop.admin.Get("/search/search?region=e").Want(200).WantText("Sofa")
}

func TestShopAdministrator(t *testing.T) {
	t.Parallel()
	inBothModes(t, func(t *testing.T, shop runningShop) {
		shop.addUser("anna")
		shop.list("bo:cup", "Cup", 1)
		anna := shop.visit("anna")
		anna.wantJS(`admin.checkVisibility() || /Remove|All neighborhoods/.test(app.textContent)`, "false")
		shop.moveEast(anna)
		anna.submit("#sell", "item", "Spam", "price", "1")
		anna.showsTitles("Spam")

		admin := shop.visit("admin")
		admin.showsTitles("Spam", "Cup")
		admin.wantJS(`/Chat|Buy/.test(listings.textContent)`, "false")
		admin.pressInRow("listings", "Spam", "Remove")
		admin.showsTitles("Cup")
		admin.shows("#status", "Spam is off the market.")
		anna.updateAll()
		anna.showsTitles()

		// No rejection uses up the receipt, and neither a retry nor a second entry pays again.
		admin.runJS(`confirm = () => true`)
		for _, c := range []struct{ login, amount, receipt, want string }{
			{"ana", "5000", "r-1", "There is no such wallet."},
			{"../anna", "5000", "r-1", "There is no user with this login."},
			{"anna", "5만", "r-1", "in digits"},
			{"anna", "0", "r-1", "at least ₩1"},
			{"anna", "5000", "영수증 1", "ASCII characters"},
			{" Anna", "5,000", "r-1 ", "You deposited ₩5,000 for anna on "},
			{"anna", "5000", "r-1", "already deposited"},
			{"anna", "6000", "r-1", "Nothing was deposited"},
			{"anna", "5000", "R-1", "Nothing was deposited"},
		} {
			admin.submit("#deposit", "login", c.login, "amount", c.amount, "receipt", c.receipt)
			admin.shows("#status", c.want)
		}
		admin.runJS(loseResponsesJS)
		admin.submit("#deposit", "login", "anna", "amount", "70", "receipt", "r-2")
		admin.shows("#status", "You deposited ₩70 for anna")
		shop.admin.Get("/pay/accounts/acct_anna:KRW").Want(200).WantText(`"105070"`)

		admin.submit("#resetCode", "login", "ana")
		admin.shows("#status", "There is no user with this login.")
		admin.submit("#resetCode", "login", "anna")
		admin.shows("#resetCode", "reset_")
		admin.checkAccessibility("administrator")
		anna.runJS(`logout.click()`)
		anna.do(chromedp.Click(chromedp.CSS("summary")))
		code := eval[string](admin, `resetCode.code.value`)
		anna.submit("#recover", "login", "anna", "code", code, "password", "rainy night in busan")
		anna.shows("#balance", "₩105,070")
	})
}

func TestShopSellerOverTheQuota(t *testing.T) {
	t.Parallel()
	shop, anna := openSellersPhone(t, 0)
	// The administrator stores these, because other users have a limit on writes.
	listing := map[string]any{"title": "Cup", "body": strings.Repeat("a", 4093), "region": "e"}
	for i := range 256 {
		shop.admin.Put(fmt.Sprint("/search/documents/anna:", i), listing).Want(200)
	}
	anna.submit("#sell", "item", "Desk", "price", "500")
	anna.shows("#status", "You have too many listings")

	shop.admin.Delete("/search/documents/anna:0").Want(204)
	anna.press("#save")
	anna.showsTitles("Desk")
}

func TestShopNotesAStaleCopyOfTheBackup(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	shop := startShopWith(t, "-shop", "BACKUP="+filepath.Join(dir, "shop"))
	product.WriteFile(t, dir, "shop.sent", "")
	lastSent := time.Now().Add(-2 * time.Hour)
	product.Must(t, os.Chtimes(filepath.Join(dir, "shop.sent"), lastSent, lastSent))
	admin := shop.visit("admin")
	const note = "The backup has not reached the other machine"
	admin.shows("#admin", note)
	admin.press(createLink) // An action clears the status, but not this note.
	admin.shows("#admin", note)
	admin.runJS(`admin.scrollIntoView()`)
	admin.checkBothWidths("stale")

	// Another reason for a degraded status is not about the backup.
	shop.setSwitch("geo", "off")
	product.WriteFile(t, dir, "shop.sent", "now")
	admin.updateAll()
	admin.waitFor("no note", `!backupNote.checkVisibility()`)
}
