/** Reads etcd's files and messages field by field, checking each field's wire type. */
import { ProtobufReader, type WireFailure } from "../../_internal/bytes/protobuf_reader.ts";
import { RaftError } from "../errors.ts";

const failure: WireFailure = (_code, message, offset) =>
  new RaftError("corrupted", `${message} (at byte ${offset})`);

/** Reads fields one after another: `next()` gives the number of each, zero at the end. */
export class ProtoReader extends ProtobufReader {
  #tag = 0;

  constructor(bytes: Uint8Array) {
    super(bytes, 0, failure);
  }

  next(): number {
    if (this.pos >= this.end) return 0;
    this.#tag = this.tag();
    return this.#tag >>> 3;
  }

  #expect(wireType: number): void {
    const found = this.#tag & 7;
    if (found === wireType) return;
    throw this.error("invalid_wire", `Cannot read a field of wire type ${found}`, this.pos);
  }

  /** A varint that is a safe integer. */
  uint(): number {
    this.#expect(0);
    this.varint64();
    if (this.hi === 0) return this.lo;
    if (this.hi < 2 ** 21) return this.hi * 2 ** 32 + this.lo;
    throw this.error("invalid_wire", "Cannot read a number over 2^53", this.pos);
  }

  override uint64(): bigint {
    this.#expect(0);
    return super.uint64();
  }

  /** Bytes, or a nested message: a view of the input. */
  override bytes(): Uint8Array {
    this.#expect(2);
    return super.bytes();
  }

  /** A repeated number, packed or not. */
  uint64s(target: bigint[]): void {
    if ((this.#tag & 7) !== 2) {
      target.push(this.uint64());
      return;
    }
    const packed = new ProtoReader(this.bytes());
    while (packed.pos < packed.end) target.push(packed.uint64());
  }

  override skip(tag: number = this.#tag): void {
    super.skip(tag);
  }
}
