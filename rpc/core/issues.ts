/** The list of issues of a call whose arguments a schema has refused. */
import { describePath, type SchemaIssue } from "../../_internal/standard_schema.ts";
import type { RpcIssue } from "../rpc_error.ts";

/** The most issues that a refusal lists: a long array can have one for each item. */
const MAX_ISSUES = 100;
/** The most issues that its message names. */
const MAX_NAMED_ISSUES = 10;
const MAX_TEXT_LENGTH = 1_000;

const listed = new WeakMap<object, RpcIssue[]>();

function listOf(issues: readonly SchemaIssue[], argument: number | undefined): RpcIssue[] {
  return [...issues].slice(0, MAX_ISSUES).map(({ path, message }) => ({
    ...argument !== undefined && { argument },
    path: describePath(path).slice(0, MAX_TEXT_LENGTH),
    message: String(message).slice(0, MAX_TEXT_LENGTH),
  }));
}

/** Makes the error of a Standard Schema of the argument at an index, or else of the list of all arguments. */
export function refusalOf(issues: readonly SchemaIssue[], argument?: number): Error {
  const name = argument === undefined ? "arguments" : `argument ${argument + 1}`;
  const texts = [...issues].slice(0, MAX_NAMED_ISSUES)
    .map(({ path, message }) => `${describePath(path) || name}: ${message}`);

  const error = new Error(texts.join("; "));
  listed.set(error, listOf(issues, argument));
  return error;
}

/** Lists the issues of whatever a schema threw: those of a library's `parse()`, or else its message. */
export function issuesOf(thrown: unknown): RpcIssue[] {
  const known = listed.get(thrown as object);
  if (known !== undefined) return known;

  const { issues, message = "invalid" } = Object(thrown);
  const isList = Array.isArray(issues) && issues.length > 0 && issues.every(isSchemaIssue);
  return listOf(isList ? issues : [{ message }], undefined);
}

function isSchemaIssue(issue: Partial<SchemaIssue> | undefined): boolean {
  return typeof issue?.message === "string" && Array.isArray(issue.path ?? []);
}
