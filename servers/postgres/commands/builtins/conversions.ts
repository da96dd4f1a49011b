// CREATE CONVERSION, with the function of a built-in one. Text is therefore converted the same with
// or without it.
import { functionOid, recorded } from "../../catalog/recorded.ts";
import { enforce, type Refusal } from "../../refusals.ts";
import { nameText, type Of } from "../../syntax/ast.ts";
import type { Definition } from "../../syntax/statement_ast.ts";
import { ENCODING_NAMES, findEncodingName } from "../../types/encodings.ts";
import { placeFor, saveObject } from "../catalog_changes.ts";
import type { CommandContext } from "../context.ts";

type Node = Of<Definition, "createConversion">;

interface Facts {
  node: Node;
  encodings: [number, number];
  /** The pairs of encodings that the function converts. */
  offered: string[];
  /** The pairs that have a default of another name in the schema. */
  taken: string[];
}

function pairText(encodings: readonly number[]): string {
  return encodings.map((number) => ENCODING_NAMES[number]).join(" to ");
}

/** In the order of the statement's words: DEFAULT, FOR, TO and FROM. */
const REFUSALS: Refusal<Facts>[] = [
  {
    code: "42710",
    when: ({ node, taken, encodings }) => node.isDefault && taken.includes(pairText(encodings)),
    message: ({ encodings }) => `default conversion for ${pairText(encodings)} already exists`,
  },
  ...["source", "destination"].map((side, at): Refusal<Facts> => ({
    code: "42704",
    when: ({ encodings }) => encodings[at]! < 0,
    message: ({ node }) => `${side} encoding "${node.encodings[at]}" does not exist`,
  })),
  {
    code: "22023",
    when: ({ offered, encodings }) => offered.length > 0 && !offered.includes(pairText(encodings)),
    message: ({ node, encodings }) =>
      `function ${node.routine.name} does not convert ${pairText(encodings)}`,
  },
  {
    code: "42883",
    when: ({ offered }) => offered.length === 0,
    message: ({ node }) =>
      `function ${
        nameText(node.routine)
      }(integer, integer, cstring, internal, integer, boolean) does not exist`,
  },
];

export function createConversion(backend: CommandContext, node: Node): void {
  const { catalog, version } = backend;
  const place = placeFor(backend, node.name);
  const routine = functionOid(node.routine.name, version);
  const builtin = (node.routine.schema ?? "pg_catalog") === "pg_catalog"
    ? recorded("conversions", version)
    : [];
  const encodings = node.encodings.map((name) =>
    ENCODING_NAMES.indexOf(findEncodingName(name) ?? "")
  ) as [number, number];

  enforce(REFUSALS, {
    node,
    encodings,
    offered: builtin.filter(({ proc }) => proc === routine).map((row) =>
      pairText([row.forencoding, row.toencoding])
    ),
    taken: catalog.ofKind("conversion").filter(({ isDefault, schema, name }) =>
      isDefault && schema === place.schema && name !== place.name
    ).map((other) => pairText(other.encodings)),
  });
  saveObject(backend, {
    kind: "conversion",
    ...place,
    encodings,
    routine,
    isDefault: node.isDefault,
  });
}
