/** Large objects. */
import { Buffer } from "node:buffer";
import type { LargeObject } from "../archive.ts";
import { statements } from "../sql_text.ts";
import { BATCH_BYTES, type Chunks } from "../streams.ts";
import { addressOf, type DumpObject, type Named } from "./objects.ts";
import type { Source } from "./source.ts";

/** A lower OID has fewer digits. */
const OID_DIGITS = 10;

export async function readLargeObjects(source: Source): Promise<DumpObject[]> {
  const rows = await source.select<Named>(
    `SELECT oid, oid::text AS name, pg_get_userbyid(lomowner) AS owner, lomacl AS acl
      FROM pg_largeobject_metadata`,
  );
  if (rows.length === 0) return [];

  const objects = rows.map(({ oid, owner, acl = null }): DumpObject => {
    const sql = `LARGE OBJECT ${oid}`;
    const subject = { address: addressOf("largeObject", oid), sql, label: sql };
    return {
      type: "BLOB",
      name: oid,
      sortKey: oid.padStart(OID_DIGITS, "0"),
      owner,
      address: subject.address,
      create: statements(`SELECT pg_catalog.lo_create('${oid}')`),
      drop: statements(`SELECT pg_catalog.lo_unlink('${oid}')`),
      comments: [subject],
      grants: [{ ...subject, kind: "LARGE OBJECT", acl }],
    };
  });
  return [...objects, { type: "BLOBS", name: "BLOBS", create: "" }];
}

async function* chunksOf(source: Source, oid: number): Chunks {
  for (let at = 0, length = BATCH_BYTES; length === BATCH_BYTES; at += length) {
    const { rows } = await source.connection.select(
      `SELECT encode(lo_get(${oid}, ${at}, ${BATCH_BYTES}), 'hex')`,
    );
    const chunk = Buffer.from(rows[0]![0]!, "hex");
    length = chunk.length;
    if (length > 0) yield chunk;
  }
}

export async function* largeObjectContents(source: Source): AsyncIterable<LargeObject> {
  const { rows } = await source.connection.select(
    "SELECT oid FROM pg_largeobject_metadata ORDER BY oid",
  );
  for (const [oid] of rows) yield { oid: Number(oid), chunks: chunksOf(source, Number(oid)) };
}
