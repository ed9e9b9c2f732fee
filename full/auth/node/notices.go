package node

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"dongne/full/auth/realm"
	"dongne/full/internal/limit"
)

// A notice tells a user about a change to their account, and what to do if someone else made it.
type notice struct {
	korean, english string
	advice          advice
}

type advice struct{ korean, english string }

var (
	adviseReset = advice{"비밀번호를 재설정하세요",
		"reset your password with this address, or contact an administrator"}
	adviseAdministrator = advice{"관리자에게 문의하세요", "contact an administrator"}
	adviseRemovingPhone = advice{"그 번호와 다른 세션을 삭제하세요",
		"log in, remove that phone number and end your other sessions, or contact an administrator"}

	passwordNotice = notice{"비밀번호가 변경됐습니다", "Your password was changed", adviseReset}
	usernameNotice = notice{"아이디가 변경됐습니다", "Your username was changed", adviseReset}
	resetNotice    = notice{"비밀번호가 재설정됐습니다", "Your password was reset", adviseReset}
	addedNotice    = notice{"로그인 방법이 추가됐습니다", "A login method was added", adviseReset}
	removedNotice  = notice{"로그인 방법이 삭제됐습니다", "A login method was removed", adviseReset}
	primaryNotice  = notice{"기본 연락처가 변경됐습니다", "Your primary address was changed", adviseReset}
	deletedNotice  = notice{"계정이 삭제됐습니다", "Your account was deleted", adviseAdministrator}

	addressRemovedNotice = notice{"이 연락처가 계정에서 삭제됐습니다",
		"This address was removed from your account", adviseAdministrator}
	// A password reset removes neither a second factor nor an old phone number.
	factorNotice = notice{"2단계 인증이 설정됐습니다",
		"Two-factor authentication was set up", adviseAdministrator}
	factorOffNotice  = notice{"2단계 인증이 해제됐습니다", "Two-factor authentication was turned off", adviseReset}
	phoneLoginNotice = notice{"문자 인증으로 로그인했습니다",
		"Your phone number was used to log in", adviseRemovingPhone}
)

// template returns the texts of a notice about a change that removed the given login methods.
func (t notice) template(removed []string) template {
	korean := t.korean + ". 본인이 아니라면 " + t.advice.korean + "."
	sms := "[동네] " + korean
	email := "[동네] " + korean + "\n\n" +
		t.english + " on dongne. If this was not you, " + t.advice.english + ".\n\n"
	if len(removed) > 0 {
		email += "아래 로그인 방법이 삭제됐습니다. 다시 쓰려면 로그인한 뒤 추가하세요.\n" +
			"These login methods were removed. To use one again, log in and add it:\n\n" +
			strings.Join(removed, "\n") + "\n\n"
	}
	if len(removed) > 0 && t == resetNotice {
		sms = fmt.Sprintf("[동네] 비밀번호 재설정. 로그인 방법 %d개 삭제됨. 본인이 아니라면 %s.",
			len(removed), t.advice.korean)
	}
	return template{purpose: "notice", subject: t.korean + " / " + t.english, email: email + "LINK\n", sms: sms}
}

// noticeRate limits how many notices each address receives, because a user can trigger any number
// of them.
var noticeRate = limit.Rate{Interval: 10 * time.Minute, Burst: 10}

const noticeLife = 24 * time.Hour

type noticeLimit struct {
	mu        sync.Mutex
	addresses limit.Keyed // guarded by mu
}

// sendNotice sends a notice to a login method, if that is a trusted address.
func (n *Node) sendNotice(to realm.Method, t template) {
	n.notices.mu.Lock()
	defer n.notices.mu.Unlock()
	now := n.config.Now()
	if to.Trusted() && n.canSendTo(to.Identity) && n.notices.addresses.Take(string(to.Identity), now) {
		n.send(t, to.Identity, "", n.config.Issuer+"/", now.Add(noticeLife))
	}
}

// notify sends a notice to the addresses that a user had before a change.
func (n *Node) notify(before realm.User, t notice) {
	after := n.User(before.ID)
	remaining := after.Methods.Verified()
	var removed []string
	for _, m := range before.Methods.Verified() {
		switch {
		case remaining.Has(m.Identity):
		case m.IsAddress():
			removed = append(removed, m.Value())
		default:
			removed = append(removed, m.Kind())
		}
	}
	for _, m := range before.Methods {
		switch {
		case after.ID == "":
			n.sendNotice(m, t.template(nil))
		case remaining.Has(m.Identity):
			n.sendNotice(m, t.template(removed))
		case m.Verified: // it may be an intruder's, so it learns nothing about the other methods
			n.sendNotice(m, addressRemovedNotice.template(nil))
		default: // an unverified address gets no reset codes
			n.sendNotice(m, notice{t.korean, t.english, adviseAdministrator}.template(removed))
		}
	}
}

// doAndNotify calls Do with a request that changes how a user logs in, and sends a notice if the
// request takes effect.
func (n *Node) doAndNotify(ctx context.Context, user string, req realm.Request, t notice) error {
	before := n.User(user)
	result, err := n.Do(ctx, req)
	if err == nil && result.Code == realm.Done {
		n.notify(before, t)
	}
	return err
}
