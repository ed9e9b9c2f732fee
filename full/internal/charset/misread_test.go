package charset

import "testing"

func TestReread(t *testing.T) {
	for text, want := range map[string]string{
		// These texts are misdecoded, and map to their originals.
		"ZÃ¼rich": "Zürich", "GenÃ¨ve": "Genève", "â€œ": "“", "ë\u008f™": "동", "»õºûµ¿": "새빛동",
		// These texts are not misdecoded, so Reread returns "" and false.
		"Zürich": "", "Ærø": "", "Öö": "", "Ürümqi": "", "성내3동": "", "Seoul": "", "": "",
	} {
		if got, ok := Reread(text); got != want || ok != (want != "") {
			t.Errorf("Reread(%q) = %q, %v; want %q", text, got, ok, want)
		}
	}
}

func TestIsReadAsCP949(t *testing.T) {
	for text, want := range map[string]bool{
		"꽦궡3룞": true, "뿭궪1룞": true, "移2룞": true, "꽌珥덈룞": true, "醫낅줈援": true,
		"성내3동": false, "가동": false, "뚝섬": false, "Zürich": false, "서울特別市": false, "": false,
	} {
		if got := IsReadAsCP949(text); got != want {
			t.Errorf("IsReadAsCP949(%q) = %v, want %v", text, got, want)
		}
	}
}
