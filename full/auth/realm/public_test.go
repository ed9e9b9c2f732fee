package realm

import "testing"

func TestPublicLogin(t *testing.T) {
	for login, want := range map[string]bool{
		"sujin": true, "sujin.kim": true, "c++": true, "1004": true, "minji19900101": true,
		"user-1735689600000": true, "user0000001234": true,

		"sujin@example.com": false, "sujin@localhost": false, "u_06hb1bsdb912s27vae8g": false,
		"01012345678": false, "010-1234-5678": false, "010.1234.5678": false, "010_1234_5678": false,
		"+821012345678": false, "821012345678": false, "4155550123": false, "555-0123": false,
		"sujin01012345678": false, "02-1234-5678.shop": false, "tel+14155550123": false,
	} {
		if got := IsPublicLogin(login); got != want {
			t.Errorf("IsPublicLogin(%q) = %v, want %v", login, got, want)
		}
	}
}

func TestPublicName(t *testing.T) {
	for _, name := range []string{"수진", "Anna Kim", "DJ@home", "수진 @망원동", "🥕", "101동 1203호", "1990"} {
		user := User{Login: "sujin", Name: " " + name}
		if got := user.PublicName(); got != name {
			t.Errorf("PublicName of %q = %q, want the name", name, got)
		}
	}
	for _, name := range []string{
		"", " ", "\u3164", "\u200b\u2800", "\u0301",
		"sujin@example.com", "Sujin <Sujin@Example.com>", "sujin＠example．com", "sujin\u200b@example.com",
		"010-1234-5678", "+82 (0)10 1234 5678", "(415) 555-0123", "０１０１２３４５６７８",
		"수진 010 1234 5678 연락 주세요", "Sujin +1 (415) 555-0123",
	} {
		withPublicLogin := User{Login: "sujin", Name: name}
		withPrivateLogin := User{Login: "01012345678", Name: name}
		if withPublicLogin.PublicName() != "sujin" || withPrivateLogin.PublicName() != "" {
			t.Errorf(`PublicName of %q = %q with a public login and %q without; want "sujin" and ""`,
				name, withPublicLogin.PublicName(), withPrivateLogin.PublicName())
		}
	}
}
