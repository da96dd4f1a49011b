/**
 * The body of a peer's answer: groupcache's protobuf message
 *
 *     message GetResponse { optional bytes value = 1; optional double minute_qps = 2; }
 *
 * Source: golang/groupcache, groupcachepb/groupcache.proto; the wire format is protobuf's.
 */
import { ProtobufReader, type WireFailure } from "../../_internal/bytes/protobuf_reader.ts";
import { ProtobufWriter } from "../../_internal/bytes/protobuf_writer.ts";
import { PeerError } from "../peer_error.ts";

export interface GetResponse {
  value: Uint8Array<ArrayBuffer>;
  /** Requests for the key at its owner, per second, over about the last minute. */
  minuteQps: number;
}

const VALUE_TAG = 0x0a;
const MINUTE_QPS_TAG = 0x11;

/** More than the tags, the length, the rate and the room that the writer wants after a tag. */
const OVERHEAD_BYTES = 32;

const failure: WireFailure = (_code, message) =>
  new PeerError("protocol", `${message}, in a peer's response`);

export function encodeGetResponse({ value, minuteQps }: GetResponse): Uint8Array<ArrayBuffer> {
  const out = new ProtobufWriter(value.length + OVERHEAD_BYTES);
  out.tag(VALUE_TAG);
  out.prefixed(value);
  out.tag(MINUTE_QPS_TAG);
  out.double(minuteQps);
  return out.view();
}

/**
 * Reads a message; unknown fields are skipped, absent ones are empty and 0.
 *
 * @throws {PeerError} With code `protocol` if the bytes are not such a message.
 */
export function decodeGetResponse(message: Uint8Array<ArrayBuffer>): GetResponse {
  const response: GetResponse = { value: new Uint8Array(0), minuteQps: 0 };
  const reader = new ProtobufReader(message, 0, failure);
  while (reader.pos < reader.end) {
    const tag = reader.tag();
    if (tag === VALUE_TAG) response.value = reader.bytes().slice();
    else if (tag === MINUTE_QPS_TAG) response.minuteQps = reader.double();
    else reader.skip(tag);
  }
  return response;
}
