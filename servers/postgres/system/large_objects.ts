// The functions and catalogs of large objects (PostgreSQL 15, chapter 35).
import { systemPrivileges } from "../catalog/acl.ts";
import { removeObject } from "../commands/catalog_changes.ts";
import { type Library, VOLATILE } from "../functions/library.ts";
import { SqlError } from "../sql_error.ts";
import { LargeObject, OWNERS, PAGES } from "../state/large_object.ts";
import type { Transaction } from "../state/transaction.ts";
import { collect } from "../storage/btree.ts";
import { aclTexts } from "./acl_text.ts";
import { definer } from "./catalog_functions.ts";
import type { SystemContext } from "./context.ts";
import type { SystemTable } from "./system_table.ts";
import { readServerFile } from "./file_functions.ts";

const WRITE = 0x20000, READ = 0x40000;

interface Descriptor {
  oid: number;
  isWriter: boolean;
  offset: number;
}

const descriptors = new WeakMap<Transaction, (Descriptor | undefined)[]>();

export const LARGE_OBJECT_CATALOGS: Record<string, SystemTable> = {
  pg_largeobject: {
    oid: PAGES.id,
    restricted: true,
    columns: { loid: "oid", pageno: "int4", data: "bytea" },
    rows({ transaction }) {
      return collect(transaction.visible(PAGES)).map(({ values: [loid, pageno, data] }) => ({
        loid,
        pageno,
        data,
      }));
    },
  },
  pg_largeobject_metadata: {
    oid: OWNERS.id,
    prefix: "lom",
    columns: { oid: "oid", owner: "oid", acl: "aclitem[]" },
    rows: (backend) =>
      collect(backend.transaction.visible(OWNERS)).map(({ values: [oid, owner] }) => ({
        oid,
        owner,
        acl: aclTexts(backend, systemPrivileges(backend.catalog, "large object", String(oid)).acl),
      })),
  },
};

function existing(backend: SystemContext, oid: number, isWriter: boolean): LargeObject {
  const object = new LargeObject(backend, oid, isWriter);
  const { definition } = object;
  backend.names.rights.require(definition, "select");
  if (isWriter) backend.names.rights.require(definition, "update");
  return object;
}

function unlink(backend: SystemContext, oid: number): number {
  const object = new LargeObject(backend, oid, true);
  const { definition } = object;
  backend.names.rights.requireOwner(definition);
  if (definition.oid) removeObject(backend, definition);
  object.remove();
  return 1;
}

function create(backend: SystemContext, oid: number, bytes: Uint8Array = new Uint8Array()): number {
  const object = new LargeObject(backend, oid || backend.database.newOid(), true);
  if (object.owner !== undefined) {
    if (oid === 0) return create(backend, 0, bytes);
    throw new SqlError("23505", `large object ${oid} already exists`);
  }
  object.setOwner(backend.settings.currentRole);
  object.write(0, bytes);
  return object.oid;
}

function open(backend: SystemContext, oid: number, mode: number): number {
  if (!(mode & (READ | WRITE))) {
    throw new SqlError("22023", `invalid flags for opening a large object: ${mode}`);
  }
  const { isWriter } = existing(backend, oid, (mode & WRITE) !== 0);
  const list = descriptors.get(backend.transaction) ?? [];
  descriptors.set(backend.transaction, list);
  backend.countWritten([oid]);

  // Dumps count on getting the lowest number that is free.
  const number = list.includes(undefined) ? list.indexOf(undefined) : list.length;
  list[number] = { oid, isWriter, offset: 0 };
  return number;
}

function opened(backend: SystemContext, number: number, writes = false): [Descriptor, LargeObject] {
  const descriptor = descriptors.get(backend.transaction)?.[number];
  if (!descriptor) throw new SqlError("42704", `invalid large-object descriptor: ${number}`);
  if (writes && !descriptor.isWriter) {
    throw new SqlError("55000", `large object descriptor ${number} was not opened for writing`);
  }
  return [descriptor, existing(backend, descriptor.oid, descriptor.isWriter)];
}

function seek(
  backend: SystemContext,
  number: number,
  distance: number | bigint,
  whence: number,
): number {
  const [descriptor, { size }] = opened(backend, number);
  const offset = [0, descriptor.offset, size][whence]! + Number(distance);
  if (offset >= 0 && offset < 2 ** 31) return descriptor.offset = offset;
  throw new SqlError("22023", `invalid large object seek target: ${offset}`);
}

function read(backend: SystemContext, number: number, length: number): Uint8Array {
  const [descriptor, object] = opened(backend, number);
  const bytes = object.read(descriptor.offset, Math.max(0, length));
  descriptor.offset += bytes.length;
  return bytes;
}

function write(backend: SystemContext, number: number, bytes: Uint8Array): number {
  const [descriptor, object] = opened(backend, number, true);
  object.write(descriptor.offset, bytes);
  descriptor.offset += bytes.length;
  return bytes.length;
}

export function addLargeObjectFunctions(library: Library): void {
  const reading = definer(library, VOLATILE);
  const writing: typeof reading = (signature, run) =>
    reading(signature, (backend, ...args) => {
      backend.checkWritable(signature.replace(/\(.*/, "()"));
      return run(backend, ...args);
    });
  writing("lo_creat(int4) -> oid", (backend) => create(backend, 0));
  writing("lo_create(oid) -> oid", create);
  writing("lo_from_bytea(oid, bytea) -> oid", create);
  writing(
    "lo_import(text [, oid]) -> oid",
    (backend, name, oid = 0) => create(backend, oid, readServerFile(backend, name)),
  );
  writing("lo_unlink(oid) -> int4", unlink);
  writing("lo_put(oid, int8, bytea) -> void", (backend, oid, offset, bytes) => {
    existing(backend, oid, true).write(Number(offset), bytes);
    return "";
  });
  reading(
    "lo_get(oid [, int8, int4]) -> bytea",
    (backend, oid, offset = 0, length = Infinity) =>
      existing(backend, oid, false).read(Number(offset), length),
  );
  reading("lo_open(oid, int4) -> int4", open);
  reading("lo_close(int4) -> int4", (backend, number) => {
    opened(backend, number);
    descriptors.get(backend.transaction)![number] = undefined;
    return 0;
  });
  reading("loread(int4, int4) -> bytea", read);
  writing("lowrite(int4, bytea) -> int4", write);
  for (const [suffix, type] of [["", "int4"], ["64", "int8"]]) {
    reading(`lo_lseek${suffix}(int4, ${type}, int4) -> ${type}`, seek);
    reading(`lo_tell${suffix}(int4) -> ${type}`, (backend, number) => seek(backend, number, 0, 1));
    writing(`lo_truncate${suffix}(int4, ${type}) -> int4`, (backend, number, length) => {
      opened(backend, number, true)[1].truncate(Number(length));
      return 0;
    });
  }
}
