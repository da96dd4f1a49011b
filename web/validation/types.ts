/** The types of validation, which the typed client and OpenAPI share with `validate()`. */
import type { SchemaIssue, StandardSchema } from "../../_internal/standard_schema.ts";

/**
 * A schema, or a function that returns the value in its right form and throws `new HttpError(400, message)`
 * to tell the client what is wrong. An error without a status or a schema's `issues` is a 500.
 *
 * @category Validation
 */
// deno-lint-ignore no-explicit-any
export type Validator = StandardSchema<any, any> | ((value: any) => any);

/**
 * Validators for the parts of a request.
 *
 * @category Validation
 */
export interface RequestValidators {
  /** The body as JSON. */
  readonly json?: Validator;
  /**
   * The fields of a form. A schema gets them as the types that it declares, with rows such as
   * `lines[0][qty]`; an empty input is `null` or absent as it allows, or else an empty string. A
   * function gets strings and `File`s, and a list for a name that occurs several times.
   */
  readonly form?: Validator;
  /** The parameters of the query, which are read like the fields of a form. */
  readonly query?: Validator;
  /** The parameters of the path. */
  readonly params?: Validator;
  /** The headers, by their names in lower case. */
  readonly headers?: Validator;
}

/**
 * The schemas of JSON responses by status, or `"default"` for all others. A media type such as
 * `"text/csv"` stands for another kind of body, and `null` for none.
 *
 * @internal
 */
export type ResponseSchemas = {
  readonly [Status in number | "default"]?: StandardSchema | string | null;
};

/**
 * The validators of a route, and what else its OpenAPI operation says.
 *
 * @category Validation
 */
export interface RouteDescription extends RequestValidators {
  /** The responses. The type checker holds the handler to them; and only what they declare is sent. */
  readonly responses?: ResponseSchemas;
  /**
   * Whether a JSON response is the output of its schema, without undeclared properties. A value that
   * the schema refuses, or a successful response whose status has no schema, becomes a 500. See
   * docs/reference/web.md#response-schemas.
   *
   * @default {true}
   */
  readonly strict?: boolean;
  /**
   * Makes an empty input of the form or the query absent where it would be an empty string, or, for
   * a function, a file without a name. It is still `null` where the schema allows that, and a list
   * keeps its positions.
   *
   * @default {false}
   */
  readonly omitEmpty?: boolean;
  /** One line on what the route does. */
  readonly summary?: string;
  /** A longer text. */
  readonly description?: string;
  /** The name that generated clients give the route. */
  readonly operationId?: string;
  /** The headings that it is listed under. */
  readonly tags?: readonly string[];
  /** Whether clients should stop using it. */
  readonly deprecated?: boolean;
}

/**
 * One thing that is wrong with a request.
 *
 * @category Validation
 */
export interface ValidationIssue {
  /** The part of the request. */
  readonly in: keyof RequestValidators;
  /** The place in it, such as `items.0.price`; empty for the whole part. */
  readonly path: string;
  /** The message for the client. */
  readonly message: string;
  /**
   * The issue as the schema's library reported it, with fields such as zod's `code`. It can hold
   * the refused value, so it is not enumerable, and is not sent.
   */
  readonly original?: SchemaIssue & { readonly [field: string]: unknown };
}

/**
 * The body of the 400 response for a {@linkcode ValidationError}: a problem document (RFC 9457).
 *
 * @category Validation
 */
export interface ValidationProblem {
  /** Always `Invalid request`. */
  readonly title: string;
  /** The status of the response. */
  readonly status: number;
  /** All issues that were found. */
  readonly errors: Omit<ValidationIssue, "original">[];
}
