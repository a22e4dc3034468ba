package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log"
	"net/http"

	"github.com/minio/minio-go/v7"

	"github.com/lockkeeper/lockkeeper/sdk/fence"
)

// A bucket implements [fence.ObjectStore] for S3. Wrap it with [fence.Stamped], which stores the token in the object
// and gives each version its own ETag.
type bucket struct {
	s3   minio.Core // its client must not retry requests
	name string
}

func (b bucket) Get(ctx context.Context, key string) (fence.Object, error) {
	body, info, _, err := b.s3.GetObject(ctx, b.name, key, minio.GetObjectOptions{})
	if minio.ToErrorResponse(err).Code == minio.NoSuchKey {
		return fence.Object{}, fence.ErrNoObject
	}
	if minio.ToErrorResponse(err).Code == minio.AccessDenied { // without s3:ListBucket, also for a missing object
		return fence.Object{}, fmt.Errorf("%w (allow s3:GetObject for the object, and s3:ListBucket for the bucket)", err)
	}
	if err != nil {
		return fence.Object{}, err
	}
	defer body.Close()
	text, err := io.ReadAll(body)
	return fence.Object{Body: text, ETag: info.ETag}, err
}

func (b bucket) Put(ctx context.Context, key string, o fence.Object) error {
	options := minio.PutObjectOptions{DisableMultipart: true} // only a single PUT keeps the condition
	if o.ETag == "" {
		options.SetMatchETagExcept("*") // If-None-Match: only if the object does not exist
	} else {
		options.SetMatchETag(o.ETag) // If-Match: only if the object is unchanged
	}
	_, err := b.s3.Client.PutObject(ctx, b.name, key, bytes.NewReader(o.Body), int64(len(o.Body)), options)
	switch response := minio.ToErrorResponse(err); {
	case response.StatusCode == http.StatusPreconditionFailed, response.StatusCode == http.StatusConflict, response.Code == minio.NoSuchKey:
		log.Printf("S3 refused the write: %s has changed", key)
		return fence.ErrPrecondition
	}
	return err
}
