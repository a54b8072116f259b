// A test that injects its own faults: vesper-sim serve --no-faults -- go test -count=1 control_test.go
package control

import (
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
)

func control(t *testing.T, path, body string) {
	if os.Getenv("VESPER_CONTROL") == "" {
		if path == "/step" || path == "/fault" {
			t.Skip("needs vesper-sim serve")
		}
		return
	}
	reply, err := http.Post(os.Getenv("VESPER_CONTROL")+path, "", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer reply.Body.Close()
	if text, _ := io.ReadAll(reply.Body); reply.StatusCode != 200 {
		t.Fatalf("%s", text)
	}
}

func begin(t *testing.T) {
	control(t, "/test", t.Name())
	t.Cleanup(func() {
		defer control(t, "/calm", "")
		if t.Failed() {
			control(t, "/fail", "")
		}
	})
}

func TestAFullStoreRefusesPuts(t *testing.T) {
	begin(t)
	control(t, "/fault", `{"do": "error", "error": "no_space", "on_call": {"method": "Put"}}`)
	member := strings.Split(os.Getenv("ETCD_ENDPOINTS"), ",")[0]
	reply, err := http.Post(member+"/v3/kv/put", "application/json", strings.NewReader(`{"key": "aw=="}`))
	if err != nil {
		t.Fatal(err)
	}
	defer reply.Body.Close()
	if text, _ := io.ReadAll(reply.Body); !strings.Contains(string(text), "space exceeded") {
		t.Fatalf("%s", text)
	}
}
