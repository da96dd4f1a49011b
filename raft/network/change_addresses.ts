/**
 * Addresses in a change of membership. They follow etcd's fields as `repeated { id = 1, address = 2 } = 100`, which
 * etcd's tools skip.
 */
import { concat } from "@std/bytes";
import { ProtobufWriter } from "../../_internal/bytes/protobuf_writer.ts";
import { ProtoReader } from "../storage/protobuf.ts";
import type { Entry, MemberId } from "../types.ts";

const FIELD = 100;

/** Appends the addresses of the changes to their encoded form. */
export function withAddresses(
  data: Uint8Array,
  changes: readonly { nodeId: MemberId; address?: string }[],
): Uint8Array {
  const out = new ProtobufWriter();
  for (const { nodeId, address } of changes) {
    if (address === undefined) continue;
    out.messageField(FIELD, () => {
      out.uint64Field(1, nodeId);
      out.bytesField(2, new TextEncoder().encode(address));
    });
  }
  return concat([data, out.view()]);
}

/** The addresses in the entry of a change. */
export function addressesOf({ data }: Entry): Map<MemberId, string> {
  const addresses = new Map<MemberId, string>();
  const reader = new ProtoReader(data);
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field !== FIELD) {
      reader.skip();
      continue;
    }
    const pair = new ProtoReader(reader.bytes());
    pair.next();
    const id = pair.uint64();
    pair.next();
    addresses.set(id, new TextDecoder().decode(pair.bytes()));
  }
  return addresses;
}
