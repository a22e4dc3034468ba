package sdk

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/coder/websocket"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/network/memberhttp"
)

// A transport sends and receives messages. Each contains one or more frames of package wire.
type transport interface {
	// Read returns the next message. It is valid until the next Read.
	Read() ([]byte, error)
	// Write sends a message. It does not keep the slice.
	Write(message []byte) error
	// Limit sets the maximum size of a received message in bytes.
	Limit(bytes int64)
	// Close closes the connection without waiting for the other side. Read and Write then return. Any
	// goroutine may call Close, and call it again.
	Close() error
}

// A dialer connects to a member. ctx limits the attempt, not the lifetime of the transport.
type dialer func(ctx context.Context, endpoint string) (transport, error)

func (c *config) dialWebSocket(client *http.Client) dialer {
	return func(ctx context.Context, endpoint string) (transport, error) {
		if c.http == nil {
			defer client.CloseIdleConnections() // otherwise net/http continues to dial for a cancelled request
		}
		conn, response, err := websocket.Dial(ctx, memberhttp.URL(endpoint)+wire.Path, &websocket.DialOptions{
			HTTPClient: client, Subprotocols: []string{wire.Subprotocol}, CompressionMode: websocket.CompressionDisabled,
		})
		switch {
		case err != nil:
			return nil, explainDialError(endpoint, response, err)
		case conn.Subprotocol() != wire.Subprotocol:
			return nil, errors.Join(fmt.Errorf("%w: it does not speak %s", ErrUnsupported, wire.Subprotocol), conn.CloseNow())
		}
		return &webSocket{conn: conn}, nil
	}
}

type webSocket struct {
	conn *websocket.Conn
	read bytes.Buffer // the last message
}

// maxKeptBuffer is the size in bytes of the largest buffer that is kept for the next message.
const maxKeptBuffer = 1 << 20

func (s *webSocket) Read() ([]byte, error) {
	kind, r, err := s.conn.Reader(context.Background())
	if err != nil {
		return nil, err
	}
	if kind != websocket.MessageBinary {
		return nil, errors.New("the member sent a text message")
	}
	if s.read.Cap() > maxKeptBuffer {
		s.read = bytes.Buffer{}
	}
	s.read.Reset()
	if _, err := s.read.ReadFrom(r); err != nil {
		return nil, err
	}
	return s.read.Bytes(), nil
}

func (s *webSocket) Write(message []byte) error {
	return s.conn.Write(context.Background(), websocket.MessageBinary, message)
}

func (s *webSocket) Limit(bytes int64) { s.conn.SetReadLimit(bytes) }

func (s *webSocket) Close() error { return s.conn.CloseNow() }
