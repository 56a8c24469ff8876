package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// store is a cluster as its clients see it over one protocol.
type store interface {
	put(ctx context.Context, key string) error
	get(ctx context.Context, key string) error
}

// connect speaks "gRPC", "HTTP/2" or "HTTP/1.1", with TLS unless config is nil.
func connect(protocol, address string, config *tls.Config) store {
	url := "http://" + address
	if config != nil {
		url = "https://" + address
	}
	if protocol == "gRPC" {
		client, err := clientv3.New(clientv3.Config{Endpoints: []string{url}, TLS: config})
		check(err)
		return grpcStore{client}
	}
	var versions http.Protocols
	versions.SetHTTP1(protocol == "HTTP/1.1")
	versions.SetHTTP2(protocol == "HTTP/2")
	versions.SetUnencryptedHTTP2(protocol == "HTTP/2")
	transport := &http.Transport{TLSClientConfig: config, Protocols: &versions, MaxIdleConnsPerHost: clients}
	return httpStore{&http.Client{Transport: transport}, url + "/v1/kv/"}
}

type grpcStore struct{ client *clientv3.Client }

func (s grpcStore) put(ctx context.Context, key string) error {
	_, err := s.client.Put(ctx, key, value)
	return err
}

func (s grpcStore) get(ctx context.Context, key string) error {
	answer, err := s.client.Get(ctx, key)
	if err == nil && len(answer.Kvs) == 0 {
		return fmt.Errorf("%s is missing", key)
	}
	return err
}

type httpStore struct {
	client *http.Client
	prefix string
}

func (s httpStore) put(ctx context.Context, key string) error {
	return s.send(ctx, http.MethodPut, key, strings.NewReader(value))
}

func (s httpStore) get(ctx context.Context, key string) error {
	return s.send(ctx, http.MethodGet, key, nil)
}

func (s httpStore) send(ctx context.Context, method, key string, body io.Reader) error {
	request, err := http.NewRequestWithContext(ctx, method, s.prefix+key, body)
	if err != nil {
		return err
	}
	answer, err := s.client.Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("%s %s: %s", method, request.URL, answer.Status)
	}
	_, err = io.Copy(io.Discard, answer.Body)
	return err
}
