package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

// subscribe returns the messages of a queue, one at a time. It waits while the previous consumer is still subscribed.
func subscribe(ctx context.Context, connection *amqp.Connection, queue string) (<-chan amqp.Delivery, error) {
	for {
		channel, err := connection.Channel()
		if err != nil {
			return nil, err
		}
		if err := channel.Qos(1, 0, false); err != nil {
			return nil, err
		}
		if _, err := channel.QueueDeclare(queue, true, false, false, false, nil); err != nil {
			return nil, err
		}
		const exclusive = true
		// Not ConsumeWithContext: it unsubscribes when the lock is lost. The next consumer would then receive later
		// orders while this one still has an unacknowledged one.
		messages, err := channel.Consume(queue, "", false, exclusive, false, false, nil)
		refused, ok := errors.AsType[*amqp.Error](err)
		if !ok || refused.Code != amqp.AccessRefused {
			return messages, err
		}
		pause(ctx, 200*time.Millisecond)
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
	}
}

// publish sends n orders of each customer.
func publish(ctx context.Context, url string, n int) error {
	connection, err := amqp.Dial(url)
	if err != nil {
		return err
	}
	defer connection.Close()
	channel, err := connection.Channel()
	if err != nil {
		return err
	}
	if err := channel.Confirm(false); err != nil {
		return err
	}
	for i := range n {
		for _, customer := range customers {
			queue := "orders." + customer
			if _, err := channel.QueueDeclare(queue, true, false, false, false, nil); err != nil {
				return err
			}
			order := amqp.Publishing{MessageId: fmt.Sprintf("%s-%d", customer, i+1), DeliveryMode: amqp.Persistent}
			confirmation, err := channel.PublishWithDeferredConfirmWithContext(ctx, "", queue, true, false, order)
			if err != nil {
				return err
			}
			confirmed, err := confirmation.WaitContext(ctx)
			if err != nil {
				return err
			}
			if !confirmed {
				return fmt.Errorf("RabbitMQ has not confirmed the order %s", order.MessageId)
			}
		}
	}
	return nil
}
