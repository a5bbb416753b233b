// Judges a history of replicated-log.ts with Porcupine. It reads the operations from stdin, as a
// JSON array, and prints Ok, Illegal with a key whose operations are not linearizable, or Unknown
// if the search takes too long.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"math"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

// What a key holds. The count shows a write that is applied twice.
type register struct {
	Value  string
	Writes int
}

type operation struct {
	Key int
	// Empty for a read.
	Value    string
	CallUs   int64
	ReturnUs int64
	// What was read, or what a write has replaced. Nil if the write may or may not have happened.
	Seen *register
}

var model = porcupine.Model{
	Init: func() any { return register{} },
	Step: func(state, input, _ any) (bool, any) {
		before, op := state.(register), input.(operation)
		isPossible := op.Seen == nil || *op.Seen == before
		if op.Value == "" {
			return isPossible, before
		}
		return isPossible, register{op.Value, before.Writes + 1}
	},
}

func main() {
	var operations []operation
	if err := json.NewDecoder(os.Stdin).Decode(&operations); err != nil {
		log.Fatal(err)
	}
	// A history is linearizable if that of each key is (Herlihy and Wing, 1990).
	byKey := map[int][]porcupine.Operation{}
	for _, op := range operations {
		if op.Seen == nil {
			// It may take effect at any later time. After all others is the same as never.
			op.ReturnUs = math.MaxInt64
		}
		entry := porcupine.Operation{Input: op, Call: op.CallUs, Return: op.ReturnUs}
		byKey[op.Key] = append(byKey[op.Key], entry)
	}
	for key, history := range byKey {
		if result := porcupine.CheckOperationsTimeout(model, history, time.Minute); result != porcupine.Ok {
			fmt.Println(result, "at key", key)
			return
		}
	}
	fmt.Println(porcupine.Ok)
}
