/** What a strict route's handler may return if its response schema has a transform. Nothing here runs. */
import { type StandardSchema, validate } from "../../web/mod.ts";

declare const priced: StandardSchema<{ price: number }, { price: string }>;
declare const mode: "run" | "skip";
const route = { strict: true, responses: { 200: priced, 204: null } } as const;

validate({ ...route, transforms: "run" }, (c) => c.json({ price: 5 }));
validate({ ...route, transforms: "run" }, async (c) => c.json({ price: await 5 }));
validate({ ...route, transforms: "run" }, (c) => c.json({ price: "$5" }));
// @ts-expect-error: it is neither the input nor the output
validate({ ...route, transforms: "run" }, (c) => c.json({ price: true }));
// @ts-expect-error: the status is not declared
validate({ ...route, transforms: "run" }, (c) => c.json({ price: 5 }, 201));

validate({ ...route, transforms: "skip" }, (c) => c.json({ price: "$5" }));
// @ts-expect-error: nothing would transform the input
validate({ ...route, transforms: "skip" }, (c) => c.json({ price: 5 }));
// @ts-expect-error: an input needs `transforms: "run"`
validate(route, (c) => c.json({ price: 5 }));

// The output suits either mode.
validate({ ...route, transforms: mode }, (c) => c.json({ price: "$5" }));
export const generic = <Mode extends "run" | "skip">(transforms: Mode) =>
  validate({ ...route, transforms }, (c) => c.json({ price: "$5" }));
