/** What a strict route's handler may return if its response schema has a transform. Nothing here runs. */
import { type StandardSchema, validate } from "../../web/mod.ts";

declare const priced: StandardSchema<{ price: number }, { price: string }>;
const route = { responses: { 200: priced, 204: null } } as const;

validate(route, (c) => c.json({ price: 5 }));
validate(route, async (c) => c.json({ price: await 5 }));
// @ts-expect-error: the output would be transformed again
validate(route, (c) => c.json({ price: "$5" }));
// @ts-expect-error: the status is not declared
validate(route, (c) => c.json({ price: 5 }, 201));

// A codec is encoded, so the handler returns its output.
declare const encoded: typeof priced & { def: { reverseTransform: unknown } };
validate({ responses: { 200: encoded } }, (c) => c.json({ price: "$5" }));

// A library's schema for a text refuses a `Date`, at any depth.
declare const dated: StandardSchema<{ at: string; all?: { at: string | null }[] }>;
const timed = { responses: { 200: dated } };
validate(timed, (c) => c.json({ at: new Date().toISOString() }));
// @ts-expect-error: the schema would refuse it
validate(timed, (c) => c.json({ at: new Date() }));
// @ts-expect-error: the schema would refuse it
validate(timed, async (c) => c.json({ at: await "", all: [{ at: new Date() }] }, 200));
