/** Counts and times gRPC calls by method, for the metrics that etcd's alerts and dashboards are built on. */
import { systemClock } from "../../_internal/time.ts";
import {
  GrpcError,
  type ServerInterceptor,
  status,
  type StatusCode,
  statusName,
} from "../../rpc/grpc/mod.ts";
import type { MethodType } from "../../rpc/protobuf/mod.ts";
import { Histogram, type MetricSnapshot } from "../../web/telemetry/mod.ts";

/** Prometheus' default buckets, which etcd uses for calls. */
const BOUNDS_SECONDS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

interface MethodCounts {
  started: number;
  handled: Map<StatusCode, number>;
  durations: Histogram;
}

/** A status as Go spells it. */
function codeLabel(code: StatusCode): string {
  if (code === status.OK) return "OK";
  if (code === status.CANCELLED) return "Canceled";
  return statusName(code).split("_").map((word) => word[0] + word.slice(1).toLowerCase()).join("");
}

function labelsOf(
  { name, service, clientStreaming, serverStreaming }: MethodType,
): Record<string, string> {
  const type = clientStreaming ? "bidi_stream" : serverStreaming ? "server_stream" : "unary";
  return { grpc_method: name, grpc_service: service.fullName, grpc_type: type };
}

export class CallCounter {
  readonly #byPath = new Map<string, MethodCounts>();

  readonly interceptor: ServerInterceptor = (call, next) => {
    const counts = this.#countsOf(call.getPath());
    const startMs = systemClock.monotonic();
    const end = (code: StatusCode) => {
      counts.handled.set(code, (counts.handled.get(code) ?? 0) + 1);
      counts.durations.observe((systemClock.monotonic() - startMs) / 1000);
    };
    counts.started++;
    const handled = next();
    handled.then(() => end(status.OK), (error) => {
      const code = error instanceof GrpcError ? error.code : status.UNKNOWN;
      end(call.cancelled ? status.CANCELLED : code);
    });
    return handled;
  };

  #countsOf(path: string): MethodCounts {
    let counts = this.#byPath.get(path);
    if (counts === undefined) {
      counts = { started: 0, handled: new Map(), durations: new Histogram(BOUNDS_SECONDS) };
      this.#byPath.set(path, counts);
    }
    return counts;
  }

  /** The metrics of those methods that have been called. */
  snapshots(methods: readonly MethodType[]): MetricSnapshot[] {
    const called = methods.filter(({ path }) => this.#byPath.has(path))
      .map((method) => ({ labels: labelsOf(method), ...this.#byPath.get(method.path)! }));
    return [{
      name: "grpc_server_started_total",
      help: "Started gRPC calls.",
      type: "counter",
      points: called.map(({ labels, started }) => ({ value: started, labels })),
    }, {
      name: "grpc_server_handled_total",
      help: "Completed gRPC calls.",
      type: "counter",
      points: called.flatMap(({ labels, handled }) =>
        Array.from(
          handled,
          ([code, value]) => ({ value, labels: { grpc_code: codeLabel(code), ...labels } }),
        )
      ),
    }, {
      name: "grpc_server_handling_seconds",
      help: "Durations of gRPC calls.",
      type: "histogram",
      points: called.map(({ labels, durations }) => ({ ...durations.snapshot(), labels })),
    }];
  }
}
