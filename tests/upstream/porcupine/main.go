// Reads one register's history from each line of JSON, and prints Porcupine's verdict: Ok, Illegal or Unknown.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

type call struct {
	Operation               string
	Value, Expected, Result any
	Started, Ended          int64
	Unknown                 bool
}

var register = porcupine.Model{
	Init: func() any { return nil },
	Step: func(state, input, _ any) (bool, any) {
		c := input.(call)
		switch {
		case c.Operation == "read":
			return c.Result == state, state
		case c.Operation == "write" || c.Expected == state:
			return true, c.Value
		}
		return c.Unknown, state
	},
}

func main() {
	for lines := json.NewDecoder(os.Stdin); lines.More(); {
		var calls []call
		if err := lines.Decode(&calls); err != nil {
			log.Fatal(err)
		}
		var history []porcupine.Operation
		for _, c := range calls {
			history = append(history, porcupine.Operation{Input: c, Call: c.Started, Return: c.Ended})
		}
		fmt.Println(porcupine.CheckOperationsTimeout(register, history, 10*time.Second))
	}
}
