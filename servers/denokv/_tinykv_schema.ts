/**
 * The gRPC schema. Package names, method names and field numbers are those of TinyKV
 * (talent-plan/tinykv), so that stubs made from its files work. Fields about regions are left out:
 * any node routes any key. `Timestamps` stands in for TinyKV's scheduler.
 */
const MESSAGES = `
syntax = "proto3";
package kvrpcpb;

message RawGetRequest { bytes key = 2; string cf = 3; }
message RawGetResponse { bytes value = 3; bool not_found = 4; }
message RawPutRequest { bytes key = 2; bytes value = 3; string cf = 4; }
message RawPutResponse {}
message RawDeleteRequest { bytes key = 2; string cf = 3; }
message RawDeleteResponse {}
message RawScanRequest { bytes start_key = 2; uint32 limit = 3; string cf = 4; }
message RawScanResponse { repeated KvPair kvs = 3; }

message GetRequest { bytes key = 2; uint64 version = 3; }
message GetResponse { KeyError error = 2; bytes value = 3; bool not_found = 4; }
message ScanRequest { bytes start_key = 2; uint32 limit = 3; uint64 version = 4; }
message ScanResponse { repeated KvPair pairs = 2; }
message PrewriteRequest {
  repeated Mutation mutations = 2;
  bytes primary_lock = 3;
  uint64 start_version = 4;
  uint64 lock_ttl = 5;
}
message PrewriteResponse { repeated KeyError errors = 2; }
message CommitRequest { uint64 start_version = 2; repeated bytes keys = 3; uint64 commit_version = 4; }
message CommitResponse { KeyError error = 2; }
message BatchRollbackRequest { uint64 start_version = 2; repeated bytes keys = 3; }
message BatchRollbackResponse { KeyError error = 2; }
message CheckTxnStatusRequest { bytes primary_key = 2; uint64 lock_ts = 3; uint64 current_ts = 4; }
message CheckTxnStatusResponse { uint64 lock_ttl = 2; uint64 commit_version = 3; Action action = 4; }
message ResolveLockRequest { uint64 start_version = 2; uint64 commit_version = 3; }
message ResolveLockResponse { KeyError error = 2; }

enum Op { Put = 0; Del = 1; Rollback = 2; Lock = 3; }
enum Action { NoAction = 0; TTLExpireRollback = 1; LockNotExistRollback = 2; }
message Mutation { Op op = 1; bytes key = 2; bytes value = 3; }
message KvPair { KeyError error = 1; bytes key = 2; bytes value = 3; }
message KeyError { LockInfo locked = 1; string retryable = 2; string abort = 3; WriteConflict conflict = 4; }
message LockInfo { bytes primary_lock = 1; uint64 lock_version = 2; bytes key = 3; uint64 lock_ttl = 4; }
message WriteConflict { uint64 start_ts = 1; uint64 conflict_ts = 2; bytes key = 3; bytes primary = 4; }
`;

const SERVICES = `
syntax = "proto3";
package tinykvpb; import "kvrpcpb.proto";

service TinyKv {
  rpc RawGet(kvrpcpb.RawGetRequest) returns (kvrpcpb.RawGetResponse);
  rpc RawPut(kvrpcpb.RawPutRequest) returns (kvrpcpb.RawPutResponse);
  rpc RawDelete(kvrpcpb.RawDeleteRequest) returns (kvrpcpb.RawDeleteResponse);
  rpc RawScan(kvrpcpb.RawScanRequest) returns (kvrpcpb.RawScanResponse);
  rpc KvGet(kvrpcpb.GetRequest) returns (kvrpcpb.GetResponse);
  rpc KvScan(kvrpcpb.ScanRequest) returns (kvrpcpb.ScanResponse);
  rpc KvPrewrite(kvrpcpb.PrewriteRequest) returns (kvrpcpb.PrewriteResponse);
  rpc KvCommit(kvrpcpb.CommitRequest) returns (kvrpcpb.CommitResponse);
  rpc KvBatchRollback(kvrpcpb.BatchRollbackRequest) returns (kvrpcpb.BatchRollbackResponse);
  rpc KvCheckTxnStatus(kvrpcpb.CheckTxnStatusRequest) returns (kvrpcpb.CheckTxnStatusResponse);
  rpc KvResolveLock(kvrpcpb.ResolveLockRequest) returns (kvrpcpb.ResolveLockResponse);
}

message TimestampRequest {}
message TimestampResponse { uint64 timestamp = 1; }
service Timestamps { rpc Get(TimestampRequest) returns (TimestampResponse); }
`;

export const TINYKV_FILES: Readonly<Record<string, string>> = {
  "kvrpcpb.proto": MESSAGES,
  "tinykvpb.proto": SERVICES,
};
