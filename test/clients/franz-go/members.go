// Group members with franz-go, a goroutine each. test/clients/groups/program.ts drives it.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const pollTime = 200 * time.Millisecond

type groupMember struct {
	name    string
	group   string
	leaving atomic.Bool
	// refused holds the partitions whose acceptance has failed since the last poll.
	refused sync.Map
}

func runMembers() {
	members := map[string]*groupMember{}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		if words[0] == "leave" {
			members[words[1]].leaving.Store(true)
			continue
		}
		m := &groupMember{name: words[1], group: words[4]}
		members[m.name] = m
		go func() {
			if err := m.run(words[2], words[3], words[5]); err != nil {
				m.say("failed", []string{err.Error()})
			} else {
				m.say("left", nil)
			}
		}()
	}
}

func (m *groupMember) run(kind, bootstrap, topic string) error {
	options := []kgo.Opt{kgo.SeedBrokers(strings.Split(bootstrap, ",")...), kgo.ConsumeTopics(topic)}
	if strings.HasPrefix(topic, "^") {
		options = append(options, kgo.ConsumeRegex())
	}
	if kind == "share" {
		return m.share(append(options, kgo.ShareGroup(m.group)))
	}
	return m.consume(append(options, kgo.ConsumerGroup(m.group), kgo.ServerSideBalancer()))
}

func (m *groupMember) consume(options []kgo.Opt) error {
	callback := func(event string) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(ctx context.Context, client *kgo.Client, topics map[string][]int32) {
			// The library's own callback commits, and this one takes its place.
			if event == "revoked" {
				m.warn(client.CommitUncommittedOffsets(context.WithoutCancel(ctx)))
			}
			var names []string
			for topic, numbers := range topics {
				for _, number := range numbers {
					names = append(names, fmt.Sprintf("%s:%d", topic, number))
				}
			}
			m.say(event, names)
		}
	}
	client, err := kgo.NewClient(append(options,
		kgo.OnPartitionsAssigned(callback("assigned")),
		kgo.OnPartitionsRevoked(callback("revoked")),
		kgo.OnPartitionsLost(callback("lost")),
	)...)
	if err != nil {
		return err
	}
	defer client.Close()
	go m.followCoordinator(client)
	for !m.leaving.Load() {
		m.poll(client)
	}
	return nil
}

func (m *groupMember) share(options []kgo.Opt) error {
	client, err := kgo.NewClient(append(options, kgo.ShareAckCallback(m.noteRefusals))...)
	if err != nil {
		return err
	}
	defer client.Close()
	go m.followCoordinator(client)
	for !m.leaving.Load() {
		records := m.poll(client)
		m.refused.Clear()
		client.MarkAcks(kgo.AckAccept)
		if err := client.FlushAcks(context.Background()); err != nil {
			return err
		}
		var confirmed []string
		for _, one := range records {
			if _, isRefused := m.refused.Load(one.Partition); !isRefused {
				confirmed = append(confirmed, recordName(one))
			}
		}
		m.say("done", confirmed)
	}
	return nil
}

// followCoordinator works around franz-go 1.22: its heartbeats keep dialing a dead coordinator until
// another request, such as a commit, has looked for the new one. A member without partitions sends
// none. This request comes from no member, so the coordinator refuses it and changes nothing.
func (m *groupMember) followCoordinator(client *kgo.Client) {
	for ; !m.leaving.Load(); time.Sleep(time.Second) {
		request := kmsg.NewPtrHeartbeatRequest()
		request.Group, request.MemberID = m.group, "nobody"
		_, _ = request.RequestWith(context.Background(), client)
	}
}

func (m *groupMember) noteRefusals(_ *kgo.Client, results kgo.ShareAckResults) {
	for _, result := range results {
		if result.Err != nil {
			m.refused.Store(result.Partition, true)
			m.warn(result.Err)
		}
	}
}

func (m *groupMember) poll(client *kgo.Client) []*kgo.Record {
	ctx, cancel := context.WithTimeout(context.Background(), pollTime)
	defer cancel()
	fetches := client.PollFetches(ctx)
	fetches.EachError(func(_ string, _ int32, err error) { m.warn(err) })
	var names []string
	fetches.EachRecord(func(one *kgo.Record) {
		names = append(names, fmt.Sprintf("%s#%d", recordName(one), one.DeliveryCount()))
	})
	m.say("read", names)
	return fetches.Records()
}

func recordName(one *kgo.Record) string {
	return fmt.Sprintf("%s:%d@%d", one.Topic, one.Partition, one.Offset)
}

// say writes its line in one call, so lines of different members do not mix.
func (m *groupMember) say(event string, items []string) {
	fmt.Println(m.name, event, strings.Join(items, " "))
}

// warn logs an error that the library recovers from.
func (m *groupMember) warn(err error) {
	if err != nil && !errors.Is(err, context.DeadlineExceeded) {
		fmt.Fprintln(os.Stderr, m.name, err)
	}
}
