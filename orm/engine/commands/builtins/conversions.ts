// CREATE CONVERSION, with the function of a built-in one. Text is therefore converted the same with
// or without it.
import { functionOid, recorded } from "../../catalog/recorded.ts";
import { SqlError } from "../../sql_error.ts";
import { nameText, type Of } from "../../syntax/ast.ts";
import type { Definition } from "../../syntax/statement_ast.ts";
import { ENCODING_NAMES, findEncodingName } from "../../types/encodings.ts";
import { invalidParameter } from "../../types/errors.ts";
import { placeFor, saveObject } from "../catalog_changes.ts";
import type { CommandContext } from "../context.ts";

function encodingNumber(name: string, side: string): number {
  const number = ENCODING_NAMES.indexOf(findEncodingName(name) ?? "");
  if (number >= 0) return number;
  throw new SqlError("42704", `${side} encoding "${name}" does not exist`);
}

export function createConversion(
  backend: CommandContext,
  node: Of<Definition, "createConversion">,
): void {
  const { catalog, version } = backend;
  const { isDefault } = node;
  const place = placeFor(backend, node.name);
  const from = encodingNumber(node.encodings[0], "source");
  const to = encodingNumber(node.encodings[1], "destination");
  const pair = `${ENCODING_NAMES[from]} to ${ENCODING_NAMES[to]}`;

  const routine = functionOid(node.routine.name, version);
  const known = recorded("conversions", version).filter(({ proc }) => proc === routine);
  if (known.length === 0 || (node.routine.schema ?? "pg_catalog") !== "pg_catalog") {
    const parameters = "integer, integer, cstring, internal, integer, boolean";
    throw new SqlError("42883", `function ${nameText(node.routine)}(${parameters}) does not exist`);
  }
  if (!known.some((row) => row.forencoding === from && row.toencoding === to)) {
    throw invalidParameter(`function ${node.routine.name} does not convert ${pair}`);
  }

  const hasRival = isDefault &&
    catalog.ofKind("conversion").some((one) =>
      one.isDefault && one.schema === place.schema && one.name !== place.name &&
      one.encodings[0] === from && one.encodings[1] === to
    );
  if (hasRival) throw new SqlError("42710", `default conversion for ${pair} already exists`);
  saveObject(backend, { kind: "conversion", ...place, encodings: [from, to], routine, isDefault });
}
