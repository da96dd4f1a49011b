/**
 * The file `member/identity` of a data directory. It is replaced as a whole.
 *
 *     checksum   4 bytes, little-endian: the CRC-32C of the rest
 *     protobuf   { version = 1, directory = 2, roster = 3 }; `raft/replica/roster.ts` has the roster's encoding
 *
 * The version is 1. Directories of releases before this file get one at their first start.
 */
import { concat } from "@std/bytes";
import { crc32c } from "../../_internal/bytes/crc32c.ts";
import { ProtobufWriter } from "../../_internal/bytes/protobuf_writer.ts";
import { NEWER_FORMAT } from "./damage.ts";
import { ProtoReader } from "./protobuf.ts";
import { Roster, UNKNOWN } from "../replica/roster.ts";
import type { Disk, DiskFile, Synced } from "../disk.ts";
import { RaftError } from "../errors.ts";

const VERSION = 1;
const CHECKSUM_BYTES = 4;

export interface StoredIdentity {
  /** The random id of this directory; unknown until a member has started in it. */
  directory: bigint;
  roster: Roster;
}

export class IdentityFile {
  readonly #disk: Disk;
  readonly #folder: string;
  readonly #path: string;

  constructor(disk: Disk, dataDir: string) {
    this.#disk = disk;
    this.#folder = `${dataDir}/member`;
    this.#path = `${this.#folder}/identity`;
  }

  /** Returns undefined if the file is missing. Throws a `RaftError` (`corrupted`) if it cannot be used. */
  read(): StoredIdentity | undefined {
    if (!this.#disk.list(this.#folder).includes("identity")) return undefined;
    const bytes = this.#disk.read(this.#path);
    const body = bytes.subarray(CHECKSUM_BYTES);
    const view = new DataView(bytes.buffer, bytes.byteOffset);
    if (body.length === 0 || view.getUint32(0, true) !== crc32c(body)) {
      throw new RaftError("corrupted", `Cannot open ${this.#path}: wrong checksum`);
    }
    const identity = { directory: UNKNOWN, roster: new Roster() };
    const reader = new ProtoReader(body);
    reader.next();
    const version = reader.uint();
    if (version !== VERSION) {
      const reason = `format ${version} needs a newer version`;
      throw new RaftError("corrupted", `Cannot open ${this.#path}: ${reason}`, {
        cause: NEWER_FORMAT,
      });
    }
    for (let field = reader.next(); field !== 0; field = reader.next()) {
      if (field === 2) identity.directory = reader.uint64();
      else if (field === 3) identity.roster = Roster.decode(reader.bytes());
      else reader.skip();
    }
    return identity;
  }

  /** Calls back when the file is durable. Calls must not overlap. */
  write({ directory, roster }: StoredIdentity, done: Synced): void {
    const body = new ProtobufWriter();
    body.uintField(1, VERSION);
    body.uint64Field(2, directory);
    body.bytesField(3, roster.encode());
    const bytes = concat([new Uint8Array(CHECKSUM_BYTES), body.view()]);
    new DataView(bytes.buffer).setUint32(0, crc32c(body.view()), true);
    const temporary = `${this.#path}.tmp`;
    let file: DiskFile | undefined;
    const putInPlace: Synced = (error) => {
      try {
        file?.close();
        if (error === undefined) {
          this.#disk.rename(temporary, this.#path);
          return this.#disk.syncDirectory(this.#folder, done);
        }
      } catch (failure) {
        error ??= failure as Error;
      }
      done(error);
    };
    try {
      file = this.#disk.create(temporary);
      file.write(bytes, 0);
    } catch (error) {
      return putInPlace(error as Error);
    }
    file.sync(putInPlace);
  }
}
