package node

import (
	"strings"
	"time"

	"dongne/full/auth/mail"
	"dongne/full/auth/realm"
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
