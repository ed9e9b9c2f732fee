package node

import (
	"context"
	"strings"
	"sync"
	"time"

	"dongne/auth/mail"
	"dongne/auth/realm"
	"dongne/internal/limit"
)

// A template has the texts of one kind of message. Node.send replaces the placeholders CODE and
// LINK in them.
//
// E-mails are in Korean and English. An SMS is only in Korean, because an SMS in Korea is limited
// to 90 bytes, and each Korean character takes two.
type template struct{ purpose, subject, email, sms string }

var (
	logInMessage = codeMessage("로그인", "login")
	// verifyMessage has the purpose "log-in", like logInMessage, because the webhooks that
	// operators have already configured in MESSAGES_URL expect that value for every code.
	verifyMessage = codeMessage("연락처 인증", "address verification")

	resetMessage = template{
		purpose: "password-reset",
		subject: "동네 비밀번호 재설정 / Reset your password",
		email: "동네 비밀번호를 재설정하려면 1시간 안에 아래 링크를 열어 주세요.\n" +
			"요청하지 않으셨다면 이 메일을 무시해 주세요.\n\n" +
			"To reset your dongne password, open this link within an hour:\n\nLINK\n\n" +
			"If you did not request a password reset, you can ignore this e-mail.\n",
		sms: "[동네] 비밀번호 재설정 코드 CODE (1시간)",
	}

	passwordNotice = notice("비밀번호가 변경됐습니다", "Your password was changed")
	usernameNotice = notice("아이디가 변경됐습니다", "Your username was changed")
	resetNotice    = notice("비밀번호가 재설정됐습니다", "Your password was reset").withParagraph(
		"재설정하면 최근 30일 안에 추가한 로그인 방법이 삭제됩니다.\n" +
			"A reset removes the login methods that were added in the last 30 days.\n")
	addedNotice   = notice("로그인 방법이 추가됐습니다", "A login method was added")
	removedNotice = notice("로그인 방법이 삭제됐습니다", "A login method was removed")
	primaryNotice = notice("기본 연락처가 변경됐습니다", "Your primary address was changed")
	factorNotice  = notice("2단계 인증이 변경됐습니다", "Two-factor authentication was changed")
)

func codeMessage(korean, english string) template {
	return template{
		purpose: "log-in",
		subject: "동네 " + korean + " 코드 CODE",
		email: "동네 " + korean + " 코드: CODE\n5분 동안 쓸 수 있습니다. 다른 사람에게 알려 주지 마세요.\n" +
			"요청하지 않으셨다면 이 메일을 무시해 주세요.\n\n" +
			"Your dongne " + english + " code: CODE\n" +
			"It expires in five minutes. Do not share it with anyone.\n" +
			"If you did not request this code, you can ignore this e-mail.\n",
		sms: "[동네] " + korean + " 코드 CODE (5분). 다른 사람에게 알려 주지 마세요.",
	}
}

func notice(korean, english string) template {
	return template{
		purpose: "notice",
		subject: korean + " / " + english,
		email: "동네 계정의 " + korean + ". 아래 링크에서 로그인 방법을 확인해 주세요.\n" +
			"본인이 아니라면 이 주소로 비밀번호를 재설정하거나 관리자에게 문의해 주세요.\n\n" +
			english + " on dongne. Check your login methods:\n\nLINK\n\n" +
			"If this was not you, reset your password with this address, or contact an administrator.\n",
		sms: "[동네] " + korean + ". 본인이 아니라면 비밀번호를 재설정하세요.",
	}
}

// withParagraph returns the template with a paragraph at the end of its e-mail.
func (t template) withParagraph(text string) template {
	t.email += "\n" + text
	return t
}

// send queues a message. The code and the link may be empty.
func (n *Node) send(t template, to realm.Identity, code, link string, expires time.Time) {
	m := mail.Message{
		Channel: channelOf(to),
		To:      to.Value(),
		Purpose: t.purpose,
		Code:    code,
		Link:    link,
		Expires: expires,
	}
	text := t.email
	if m.Channel == mail.SMS {
		text = t.sms
	}
	fill := strings.NewReplacer("CODE", code, "LINK", link)
	m.Subject = fill.Replace(t.subject)
	m.Text = fill.Replace(text)
	n.config.Sender.Send(m)
}

// channelOf returns the channel that delivers messages to an address.
func channelOf(address realm.Identity) mail.Channel {
	if address.Kind() == realm.Phone {
		return mail.SMS
	}
	return mail.Email
}

// canSendTo reports whether an identity is an address for which a sender is configured.
func (n *Node) canSendTo(identity realm.Identity) bool {
	return identity.IsAddress() && n.config.Sender.Supports(channelOf(identity))
}

// noticeRate limits how many notices each address receives, because a user can trigger any number
// of them.
var noticeRate = limit.Rate{Interval: 10 * time.Minute, Burst: 10}

const noticeLife = 24 * time.Hour

type noticeLimit struct {
	mu        sync.Mutex
	addresses limit.Keyed // guarded by mu
}

// notify sends a notice to each trusted address among a user's login methods.
func (n *Node) notify(methods realm.Methods, t template) {
	n.notices.mu.Lock()
	defer n.notices.mu.Unlock()
	now := n.config.Now()
	for _, m := range methods {
		if m.Trusted() && n.canSendTo(m.Identity) && n.notices.addresses.Take(string(m.Identity), now) {
			n.send(t, m.Identity, "", n.config.Issuer+"/", now.Add(noticeLife))
		}
	}
}

// doAndNotify calls Do with a request that changes how a user logs in, and sends a notice if the
// request takes effect. The notice goes to the addresses that the user had before the request, so
// an address that the request removes is notified too.
func (n *Node) doAndNotify(ctx context.Context, user string, req realm.Request, t template) error {
	before := n.User(user).Methods
	result, err := n.Do(ctx, req)
	if err == nil && result.Code == realm.Done {
		n.notify(before, t)
	}
	return err
}
