"""The code that all parts of moorings share. Of the rest of core, it imports only `ports`.

    values              parsers of quantities, durations, names and schedules
    scheme              schemas, selectors, encodings and validation for objects of any kind
    cel                 the compiler, type checker and cost estimator for Kubernetes' expressions
    component_helpers   the logic about pods, nodes and volumes that several components need
    http, protos        the HTTP and WebSocket server, and the messages of gRPC services
    pki                 certificates, tokens and kubeconfigs
    monitoring          metrics and periodic probes
    terminal            the plans, tables and progress lines of commands

The single modules, by topic:

- Components: `supervise` restarts them, `log` writes their logs, and `problems` tracks what is failing in this process.
- Waiting: `backoff` has the delays of retry loops, and `polling` waits for conditions that send no event. `patience` has the time limits
  of labs and tests, which stretch while the machine is overloaded.
- The event loop: `time_slice` lets long loops yield to it, and `threads` runs blocking calls that may hang or must finish.
  `tasks` runs work beside a block, and ends it with the block.
- Files: `atomic_files` writes them durably, `text_files` reads UTF-8 and UTF-16, and `file_lock` has locks between processes.
  `descriptors` closes a file descriptor at the end of a block.
- Input: `limits` has the size limits for clients and peers, and `bounded_cache` limits a cache's entries and the length of its keys.
  `addresses` parses addresses and ranges as Kubernetes does. `suggestions`, `name_lists` and `command_errors`
  help to report mistakes.
- The installation: `programs` finds programs and runs them with a timeout, `entry_points` reads what packages register, and `extras`
  finds the command that installs an extra. `release` has the versions of this release and of its stored formats.
- Backends: `dns_answers` lets the pod network allow an answer's addresses before the pod receives it. `call_log` logs calls to a cloud.
"""
