package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/service"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/data"
)

// Conditions of a write, as query parameters.
const (
	paramIfToken = "if_token" // the write succeeds only while this token holds the lock
	paramLock    = "lock"     // the lock of paramIfToken
	paramVersion = "version"  // the write succeeds only if the data has this version
)

var bytesType = []string{"application/octet-stream"}

// sendValue sends the data of a znode as raw bytes, and its metadata in headers.
func (c *call) sendValue(v data.Value) error {
	h := c.w.Header()
	h.Set("Lockkeeper-Version", strconv.Itoa(int(v.Version)))
	h.Set("Lockkeeper-Czxid", strconv.FormatInt(v.Czxid, 10))
	h.Set("Lockkeeper-Mzxid", strconv.FormatInt(v.Mzxid, 10))
	h.Set("Lockkeeper-Created", v.Created.UTC().Format(time.RFC3339Nano))
	h.Set("Lockkeeper-Modified", v.Modified.UTC().Format(time.RFC3339Nano))
	h.Set("X-Content-Type-Options", "nosniff")
	c.sendBytes(http.StatusOK, bytesType, v.Revision, v.Data)
	return nil
}

// putValue writes the request body, unparsed, as the data of a znode.
func (c *call) putValue() error {
	if err := c.readGuard(); err != nil {
		return err
	}
	c.in.Data = append(make([]byte, 0, len(c.body)), c.body...) // the store keeps the data, but the call's buffer is reused
	return respond(c.requestContext(), c, (*service.Service).PutValue, (*call).sendWritten)
}

func (c *call) sendWritten(v data.Value) error {
	return c.sendJSON(struct {
		Name     string `json:"name"`
		Version  int32  `json:"version"`
		Czxid    int64  `json:"czxid"`
		Mzxid    int64  `json:"mzxid"`
		Created  string `json:"created,omitempty"`
		Modified string `json:"modified,omitempty"`
		Revision int64  `json:"revision"`
	}{v.Name, v.Version, v.Czxid, v.Mzxid, timeText(v.Created), timeText(v.Modified), v.Revision}, v.Revision)
}

func (c *call) deleteValue() error {
	if err := c.readGuard(); err != nil {
		return err
	}
	return respond(c.requestContext(), c, (*service.Service).DeleteValue, (*call).sendDeleted)
}

func (c *call) sendDeleted(revision int64) error {
	return c.sendJSON(stateBody{Name: c.param, State: "deleted", Revision: revision}, revision)
}

// readGuard reads the conditions of a write into c.in: the lock and the token that must hold it, and the version of
// the data.
func (c *call) readGuard() error {
	q, err := c.query(paramIfToken, paramLock, paramVersion)
	if err == nil && !c.route.rawBody {
		err = c.checkIgnoredBody(q, paramIfToken, paramLock, paramVersion)
	}
	if err != nil {
		return err
	}
	c.in.Lock = q.Get(paramLock)
	if q.Has(paramIfToken) {
		if c.in.Token, err = parseNumber[lock.Token](paramIfToken, q.Get(paramIfToken)); err != nil {
			return err
		}
	}
	switch {
	case q.Has(paramIfToken) && c.in.Lock == "":
		return badInput(paramLock, "is required with if_token", "name the lock that the token belongs to")
	case q.Has(paramLock) && c.in.Token == 0:
		return badInput(paramIfToken, "is required with lock", "give the token that acquire returned")
	}
	c.in.Version, err = versionParam(q)
	return err
}

// versionParam returns the data version that a write requires, or [data.AnyVersion].
func versionParam(q url.Values) (int32, error) {
	if !q.Has(paramVersion) {
		return data.AnyVersion, nil
	}
	if q.Get(paramVersion) == "none" {
		return data.NoVersion, nil
	}
	n, err := strconv.ParseInt(q.Get(paramVersion), 10, 32)
	if err != nil || n < 0 {
		return 0, badInput(paramVersion, fmt.Sprintf("%q is not a version", shorten(q.Get(paramVersion))), "give the version from an earlier response, or none to create the value")
	}
	return int32(n), nil
}

// addDataError adds the data of errors from guarded writes.
func (b *problemBody) addDataError(err error) {
	if e, ok := errors.AsType[*data.NotHolderError](err); ok {
		b.Name, b.Token, b.Holder, b.Revision = &e.Lock, optionalToken(e.Token), optionalContender(&e.Holder, nil), e.Revision
	}
	if e, ok := errors.AsType[*data.VersionError](err); ok {
		b.Name, b.Revision = &e.Name, e.Revision
		if e.Actual >= 0 { // -1: there is no data
			b.Version = &e.Actual
		}
	}
}
