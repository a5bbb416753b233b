// Consume-transform-produce with franz-go. test/clients/transactions/processor.ts drives it.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

type processor struct {
	session                  *kgo.GroupTransactSession
	bootstrap, input, output string
}

func (p *processor) options(more ...kgo.Opt) []kgo.Opt {
	return append(more,
		kgo.SeedBrokers(p.bootstrap),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(100*time.Millisecond),
		kgo.MetadataMinAge(100*time.Millisecond),
	)
}

func runProcessor(args []string) error {
	p := &processor{bootstrap: args[0], input: args[3], output: args[4]}
	timeout, err := time.ParseDuration(args[2] + "ms")
	if err != nil {
		return err
	}
	p.session, err = kgo.NewGroupTransactSession(p.options(
		kgo.TransactionalID(args[1]), kgo.TransactionTimeout(timeout), kgo.ConsumerGroup(p.input),
	)...)
	if err != nil {
		return err
	}
	defer p.session.Close()
	ctx := context.Background()
	if _, _, err := p.session.Client().ProducerID(ctx); err != nil {
		return err
	}
	fmt.Println("ok")
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		if values, err := p.call(ctx, lines.Text()); err != nil {
			fmt.Printf("error %q\n", err)
		} else {
			fmt.Println("ok", strings.Join(values, " "))
		}
	}
	return nil
}

func (p *processor) call(ctx context.Context, line string) ([]string, error) {
	switch name, argument, _ := strings.Cut(line, " "); name {
	case "transform":
		return nil, p.transform(ctx, argument)
	case "read":
		return p.read(ctx, argument)
	default:
		// The session adds the group's offsets to the transaction when it commits.
		committed, err := p.session.End(ctx, name == "commit")
		if err == nil && name == "commit" && !committed {
			err = errors.New("the session aborted instead")
		}
		return nil, err
	}
}

func (p *processor) transform(ctx context.Context, tag string) error {
	// Joins the group only now, so that the start of a successor causes no rebalance.
	p.session.Client().AddConsumeTopics(p.input)
	values, err := take(ctx, p.session.Client(), 2)
	if err != nil {
		return err
	}
	if err := p.session.Begin(); err != nil {
		return err
	}
	var records []*kgo.Record
	for i, value := range values {
		records = append(records, &kgo.Record{Topic: p.output, Partition: int32(i), Value: []byte(tag + "-" + value)})
	}
	return p.session.ProduceSync(ctx, records...).FirstErr()
}

func (p *processor) read(ctx context.Context, argument string) ([]string, error) {
	count, err := strconv.Atoi(argument)
	if err != nil {
		return nil, err
	}
	client, err := kgo.NewClient(p.options(kgo.ConsumeTopics(p.output))...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return take(ctx, client, count)
}

func take(ctx context.Context, client *kgo.Client, count int) ([]string, error) {
	var values []string
	for len(values) < count {
		fetches := client.PollRecords(ctx, count-len(values))
		if err := fetches.Err(); err != nil {
			return nil, err
		}
		fetches.EachRecord(func(one *kgo.Record) { values = append(values, string(one.Value)) })
	}
	return values, nil
}
