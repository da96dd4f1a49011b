/** The API's messages. Each has the JSON form of its type in `api.ts` or `spec.ts`. */
import { type MessageType, parseProto, type ServiceType } from "../../rpc/protobuf/mod.ts";

const SCHEMA = `syntax = "proto3";
package groundwork.platform.v1; import "google/protobuf/struct.proto";

service Platform {
  rpc Upload(stream Chunk) returns (Artifact);
  rpc Pull(Named) returns (stream Progress);
  rpc Build(BuildRequest) returns (stream Progress);
  rpc Deploy(DeployRequest) returns (stream Progress);
  rpc Scale(ScaleRequest) returns (stream Progress);
  rpc Rollback(RollbackRequest) returns (stream Progress);
  rpc Restart(Named) returns (stream Progress);
  rpc Remove(Named) returns (stream Progress);
  rpc Run(RunRequest) returns (stream Progress);
  rpc Drain(DrainRequest) returns (stream Progress);
  rpc FailNode(Named) returns (stream Progress);
  rpc RemoveNode(Named) returns (Empty);
  rpc RemoveVolume(Named) returns (Empty);
  rpc Status(Empty) returns (StatusReport);
  rpc Releases(Named) returns (ReleaseList);
  rpc Events(Filter) returns (EventList);
  rpc Metrics(Filter) returns (MetricsList);
  rpc Logs(LogRequest) returns (stream Progress);
  rpc Profile(ProfileRequest) returns (stream Progress);
}

message Empty {}
message Named { string name = 1; }
message Filter { optional string name = 1; }
// The first chunk has the kind and the name.
message Chunk { string kind = 1; string name = 2; bytes data = 3; }
message Artifact { string kind = 1; string digest = 2; double size_bytes = 3; string name = 4; repeated uint32 exposed = 5; }
message BuildRequest { Artifact context = 1; optional string dockerfile = 2; map<string, string> args = 3; optional string target = 4; }
// A deployment tells a list that is empty from one that is left out. A secret's value is base64.
message DeployRequest { repeated google.protobuf.Struct deployments = 1; bool dry_run = 2; }
message ScaleRequest { string name = 1; optional uint32 replicas = 2; }
message RollbackRequest { string name = 1; optional uint32 release = 2; }
message RunRequest { string name = 1; repeated string command = 2; }
message DrainRequest { string name = 1; bool undo = 2; }
message LogRequest { string name = 1; optional uint32 tail = 2; optional double since_ms = 3; bool follow = 4; }
message ProfileRequest { string name = 1; optional uint32 duration_ms = 2; }

message Progress {
  oneof kind {
    string line = 1;
    Artifact artifact = 2;
    double exit_code = 3;
    ReplicaLine output = 4;
    bytes profile = 5;
    Failure failure = 6;
  }
}
// The whole text of an error, which the call's status may have to cut.
message Failure { string code = 1; string message = 2; }
message ReplicaLine { double time_ms = 1; string replica = 2; string text = 3; }

message StatusReport { repeated Node nodes = 1; repeated App apps = 2; repeated Volume volumes = 3; bool is_stale = 4; }
message Node {
  string name = 1; string state = 2; string driver = 3; string url = 4; string api = 5; string dns = 6;
  bool is_leader = 7; map<string, string> labels = 8; uint32 replicas = 9; double memory_bytes = 10;
  double reserved_memory_bytes = 11; double cpus = 12; double reserved_cpus = 13; double storage_bytes = 14;
  repeated string problems = 15;
}
message Autoscaling { uint32 min = 1; uint32 max = 2; optional double requests = 3; optional double cpu_percent = 4; }
message App {
  string name = 1; uint32 release = 2; bool is_updating = 3; uint32 wanted = 4; uint32 ready = 5;
  Autoscaling autoscaling = 6; repeated string domains = 7; repeated Replica replicas = 8; optional string project = 9;
}
message Replica {
  string name = 1; uint32 release = 2; string node = 3; string state = 4; string address = 5; uint32 failures = 6;
  string reason = 7;
}
message Volume { string name = 1; string node = 2; string replica = 3; }
message ReleaseList { repeated Release releases = 1; }
message Release {
  uint32 number = 1; string digest = 2; double created_ms = 3; string note = 4; string state = 5; string reason = 6;
  Artifact artifact = 7; google.protobuf.Struct settings = 8; repeated SecretName secrets = 9;
}
message SecretName { string name = 1; optional string target = 2; }
message EventList { repeated Event events = 1; }
message Event { double time_ms = 1; string app = 2; string subject = 3; string kind = 4; string message = 5; }
message MetricsList { repeated AppMetrics apps = 1; }
message AppMetrics {
  string name = 1; uint32 wanted = 2; uint32 ready = 3; double requests_per_second = 4; double errors_per_second = 5;
  double p50_ms = 6; double p99_ms = 7; double cpu_percent = 8; double memory_bytes = 9;
}`;

/** The gRPC status of each code of `PlatformError`. */
export const STATUS_CODES = {
  invalid_argument: 3,
  not_found: 5,
  in_use: 6,
  too_large: 8,
  failed: 10,
  unsupported: 12,
  unavailable: 14,
  unauthorized: 16,
} as const;

let service: Promise<ServiceType> | undefined;

export function loadService(): Promise<ServiceType> {
  return service ??= parseProto(SCHEMA, { name: "platform.proto" }).then(({ Platform }) =>
    Platform
  );
}

/** Returns a message as a plain object with all its fields. */
// deno-lint-ignore no-explicit-any -- the schema is known at run time only
export function plain(type: MessageType, message: unknown): any {
  return type.toJson(message as never, { defaults: true });
}

/** Returns the message for a plain object. */
export function messageOf(type: MessageType, value: unknown): unknown {
  return type.fromJsonString(JSON.stringify(value ?? {}));
}
