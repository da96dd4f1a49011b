/** The settings and JSON Schemas that the programs share. */
import process from "node:process";

export const SECRET = "a secret for benchmarks, and no more";
export const ORIGIN = "https://shop.example";
export const HOST = "127.0.0.1";
export const PORT = Number(process.argv.at(-1));

function record(properties) {
  return { type: "object", required: Object.keys(properties), properties };
}

function listOf(items) {
  return { type: "array", items };
}

const INTEGER = { type: "integer" };
const STRING = { type: "string" };

export const POST = record({ id: INTEGER, title: STRING });
export const COMMENT = record({ id: INTEGER, body: STRING });
export const DRAFT = record({ postId: INTEGER, body: { type: "string", minLength: 1 } });
export const FEED = listOf(record({
  ...POST.properties,
  author: record({ id: INTEGER, name: STRING }),
  comments: listOf(COMMENT),
}));

/** The response of the programs without a database: just large enough to be compressed. */
export const PAGE = Array.from({ length: 50 }, (_, id) => ({ id, title: `Post ${id}` }));

export const READING = record({
  value: { type: "number" },
  takenAt: { type: "string", format: "date-time" },
  details: record({ sensor: INTEGER, unit: STRING }),
});
