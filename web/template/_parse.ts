/** Reads template files, whose literals are JavaScript's and which may extend a layout. */
import {
  type Dialect,
  type Node,
  type ParsedTemplate,
  parseTemplate,
} from "../../parser/go_template/syntax/internal.ts";
import { TemplateError, type TemplateSource } from "./_error.ts";

/** A named body within a file. */
export interface Definition {
  source: TemplateSource;
  name: string;
  body: Node[];
}

/** The contents of a file: its own body, the templates it defines, and the layout it extends. */
export interface ParsedFile {
  source: TemplateSource;
  main: Definition;
  definitions: Map<string, Definition>;
  layout: ParsedTemplate["layout"];
}

const CONSTANTS = new Map([["true", true], ["false", false], ["nil", null], ["null", null]]);
const NUMBER = /^[+-]?(?:0[xX][\da-fA-F]+|\d+(?:\.\d+)?(?:[eE][+-]?\d+)?)$/;

function numberOf(text: string): number | undefined {
  if (!NUMBER.test(text)) return undefined;
  return (text.startsWith("-") ? -1 : 1) * Number(text.replace(/^[+-]/, ""));
}

function quotedOf(text: string): string | undefined {
  if (text.startsWith("`")) return text.slice(1, -1);
  try {
    return JSON.parse(text.replaceAll("\t", "\\t"));
  } catch {
    return undefined;
  }
}

/** Reads one file. Throws `ERR_TEMPLATE_SYNTAX`, or `ERR_TEMPLATE_LIMIT` for too deep a nesting. */
export function parseFile(source: TemplateSource): ParsedFile {
  const dialect: Dialect = {
    constants: CONSTANTS,
    hasLayouts: true,
    hasAllForms: false,
    numberOf,
    quotedOf,
    fail(message, offset, isLimit) {
      const code = isLimit ? "ERR_TEMPLATE_LIMIT" : "ERR_TEMPLATE_SYNTAX";
      throw new TemplateError(code, message, source, offset);
    },
  };
  const { body, definitions, layout } = parseTemplate(source.text, dialect);

  return {
    source,
    main: { source, name: source.name, body },
    definitions: new Map([...definitions].map(([name, body]) => [name, { source, name, body }])),
    layout,
  };
}
