// Upstream's structured allocator as a filter: one case a line on standard input, one answer a line on standard output, both JSON.
// The features are those that Kubernetes 1.37 has on by default.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"time"

	v1 "k8s.io/api/core/v1"
	resourceapi "k8s.io/api/resource/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/dynamic-resource-allocation/cel"
	"k8s.io/dynamic-resource-allocation/structured"
)

const filterTimeout = 10 * time.Second

type classes []*resourceapi.DeviceClass

type question struct {
	Node      *v1.Node
	Classes   classes
	Slices    []*resourceapi.ResourceSlice
	Allocated []resourceapi.DeviceRequestAllocationResult
	Claims    []*resourceapi.ResourceClaim
}

type answer struct {
	Allocations []resourceapi.AllocationResult `json:"allocations,omitempty"`
	Error       string                         `json:"error,omitempty"`
}

var features = structured.Features{
	AdminAccess: true, PrioritizedList: true, PartitionableDevices: true, DeviceTaints: true,
	DeviceBindingAndStatus: true, ConsumableCapacity: true, FractionalCapacityRange: true,
}

var programs = cel.NewCache(100, cel.Features{EnableConsumableCapacity: true})

func (c classes) List() ([]*resourceapi.DeviceClass, error) { return c, nil }

func (c classes) Get(name string) (*resourceapi.DeviceClass, error) {
	for _, class := range c {
		if class.Name == name {
			return class, nil
		}
	}
	return nil, fmt.Errorf("no class %s", name)
}

// state counts results as the scheduler's plugin does in allocateddevices.go.
func state(results []resourceapi.DeviceRequestAllocationResult) structured.AllocatedState {
	made := structured.AllocatedState{
		AllocatedDevices:         sets.New[structured.DeviceID](),
		AllocatedSharedDeviceIDs: sets.New[structured.SharedDeviceID](),
		AggregatedCapacity:       structured.NewConsumedCapacityCollection(),
	}
	for _, result := range results {
		id := structured.MakeDeviceID(result.Driver, result.Pool, result.Device)
		switch {
		case result.AdminAccess != nil && *result.AdminAccess:
		case result.ShareID == nil:
			made.AllocatedDevices.Insert(id)
		default:
			made.AllocatedSharedDeviceIDs.Insert(structured.MakeSharedDeviceID(id, result.ShareID))
			if result.ConsumedCapacity != nil {
				made.AggregatedCapacity.Insert(structured.NewDeviceConsumedCapacity(id, result.ConsumedCapacity))
			}
		}
	}
	return made
}

func allocate(asked question) answer {
	ctx, cancel := context.WithTimeout(context.Background(), filterTimeout)
	defer cancel()
	allocator, err := structured.NewAllocator(ctx, features, state(asked.Allocated), asked.Classes, asked.Slices, programs)
	if err != nil {
		log.Fatal(err)
	}
	allocations, err := allocator.Allocate(ctx, asked.Node, asked.Claims)
	if err != nil {
		return answer{Error: err.Error()}
	}
	return answer{Allocations: allocations}
}

func main() {
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var asked question
		if err := in.Decode(&asked); err == io.EOF {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		if err := out.Encode(allocate(asked)); err != nil {
			log.Fatal(err)
		}
	}
}
