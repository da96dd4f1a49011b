// @ts-nocheck: tests need no type annotations
/** Requests, forms and responses with schemas of zod. */
import { Hono } from "npm:hono@4.13.19";
import { zValidator } from "npm:@hono/zod-validator@0.9.4";
import { z } from "npm:zod@4.6.7";
import { App, validate } from "../../../web/mod.ts";
import { postForm, postJson, postMultipart, send } from "./_test_rig.ts";

const PEER = "Hono with zod";
const HONO_TARGETS = {
  json: "json",
  form: "form",
  query: "query",
  params: "param",
  headers: "header",
};

/** Both programs of a case that validates one part of a request, and responds with its value. */
function withRequest(part, schema, { pattern = "/", path = "/", ...init }) {
  const target = HONO_TARGETS[part];
  return {
    peer: PEER,
    theirs: () =>
      send(
        new Hono().all(pattern, zValidator(target, schema), (c) => c.json(c.req.valid(target))),
        path,
        init,
      ),
    ours: () =>
      send(
        new App().all(pattern, validate({ [part]: schema }, (c, valid) => c.json(valid[part]))),
        path,
        init,
      ),
  };
}

const withJson = (shape, value) => withRequest("json", z.object(shape), postJson(value));
const withForm = (shape, fields) => withRequest("form", z.object(shape), postForm(fields));
const withQuery = (shape, query) => withRequest("query", z.object(shape), { path: `/?${query}` });

/** Both programs of a case that sends a value through a schema. */
function withResponse(schema, value) {
  return {
    peer: PEER,
    theirs: () => send(new Hono().get("/", (c) => c.json(schema.parse(value)))),
    ours: () =>
      send(new App().get("/", validate({ responses: { 200: schema } }, (c) => c.json(value)))),
  };
}

const Payment = z.discriminatedUnion("kind", [
  z.object({ kind: z.literal("card"), last4: z.string() }),
  z.object({ kind: z.literal("cash") }),
]);
const Category = z.object({
  name: z.string(),
  get children() {
    return z.array(Category);
  },
});
const EPOCH = "1970-01-01T00:00:00.000Z";

export const cases = [
  {
    task: "Validate a JSON body, and drop undeclared properties",
    ...withJson({ email: z.email(), role: z.string().default("guest") }, {
      email: "a@b.example",
      isAdmin: true,
    }),
    result: { email: "a@b.example", role: "guest" },
  },
  { task: "Refuse an invalid JSON body", ...withJson({ age: z.int() }, { age: "7" }), result: 400 },
  {
    task: "Transform a JSON body",
    ...withJson({
      tags: z.string().trim().transform((text) => text.split(",")),
      at: z.coerce.date(),
    }, { tags: " a,b ", at: EPOCH }),
    result: { tags: ["a", "b"], at: EPOCH },
  },
  {
    task: "Check a JSON body with an async refinement",
    ...withJson({ name: z.string().refine((name) => Promise.resolve(name !== "root")) }, {
      name: "ada",
    }),
    result: { name: "ada" },
  },
  {
    task: "Validate a discriminated union",
    ...withRequest("json", Payment, postJson({ kind: "card", last4: "4242" })),
    result: { kind: "card", last4: "4242" },
  },
  {
    task: "Validate a large number in a JSON body",
    ...withJson({ wei: z.number() }, { wei: 2e18 }),
    result: { wei: 2e18 },
  },
  {
    task: "Validate the page of a query",
    ...withQuery({ page: z.coerce.number().int(), size: z.coerce.number().default(20) }, "page=2"),
    result: { page: 2, size: 20 },
  },
  {
    task: "Validate a list and a flag in a query",
    ...withQuery({ tag: z.array(z.string()), draft: z.stringbool() }, "tag=a&tag=b&draft=yes"),
    result: { tag: ["a", "b"], draft: true },
  },
  {
    task: "Validate a date in a query",
    ...withQuery({ since: z.coerce.date() }, "since=1970-01-01"),
    result: { since: EPOCH },
  },
  {
    task: "Validate a query parameter with brackets in its name",
    ...withQuery({ "page[size]": z.coerce.number() }, "page[size]=5"),
    result: { "page[size]": 5 },
  },
  {
    task: "Validate a query that has an undeclared parameter in Latin-1",
    ...withQuery({ q: z.string() }, "q=tea&utm_term=caf%E9"),
    result: { q: "tea" },
  },
  {
    task: "Validate a path parameter",
    ...withRequest("params", z.object({ id: z.coerce.number() }), { pattern: "/:id", path: "/7" }),
    result: { id: 7 },
  },
  {
    task: "Validate a header",
    ...withRequest("headers", z.object({ "x-key": z.string() }), { headers: { "X-Key": "a" } }),
    result: { "x-key": "a" },
  },
  {
    task: "Validate a form with a number and a choice",
    ...withForm({ qty: z.coerce.number(), size: z.enum(["S", "L"]) }, "qty=2&size=L&submit=Save"),
    result: { qty: 2, size: "L" },
  },
  {
    task: "Validate a form's checkboxes",
    ...withForm(
      { news: z.coerce.boolean(), terms: z.literal("on"), tag: z.array(z.string()) },
      "news=on&terms=on&tag=a&tag=b",
    ),
    result: { news: true, terms: "on", tag: ["a", "b"] },
  },
  {
    task: "Validate a form's checkbox whose value is `yes`",
    ...withForm({ news: z.coerce.boolean() }, "news=yes"),
    result: { news: true },
  },
  {
    task: "Let a form's email address be empty",
    ...withForm({ email: z.email().or(z.literal("")) }, "email="),
    result: { email: "" },
  },
  {
    task: "Keep the default of a field that a form lacks",
    ...withForm({ name: z.string(), isActive: z.boolean().default(true) }, "name=Ada"),
    result: { name: "Ada", isActive: true },
  },
  {
    task: "Leave a form's number empty",
    ...withForm({ price: z.coerce.number() }, "price="),
    result: { price: 0 },
    difference: {
      kind: "protective",
      reason:
        "The form is refused, since `z.coerce.number()` would store a price of 0 that nobody typed. Make the field optional, or give it a default.",
      result: 400,
    },
  },
  {
    task: "Compare two fields of a form",
    ...withRequest(
      "form",
      z.object({ pin: z.string(), again: z.string() }).refine(({ pin, again }) => pin === again),
      postForm("pin=007&again=007"),
    ),
    result: { pin: "007", again: "007" },
  },
  {
    task: "Validate an upload",
    ...withRequest(
      "form",
      z.object({ photo: z.file().max(10).transform(({ name }) => name) }),
      postMultipart(["photo", new File(["abc"], "a.png")]),
    ),
    result: { photo: "a.png" },
  },
  {
    task: "Keep undeclared properties out of a response",
    ...withResponse(z.array(z.object({ name: z.string() })), [{ name: "Ada", hash: "secret" }]),
    result: [{ name: "Ada" }],
  },
  {
    task: "Send a date through a response schema",
    ...withResponse(z.object({ at: z.date() }), { at: new Date(0) }),
    result: { at: EPOCH },
  },
  {
    task: "Send a union through a response schema",
    ...withResponse(Payment, { kind: "cash", last4: "4242" }),
    result: { kind: "cash" },
  },
  {
    task: "Send a tree through a recursive response schema",
    ...withResponse(Category, {
      name: "Tea",
      children: [{ name: "Green", cost: 1, children: [] }],
    }),
    result: { name: "Tea", children: [{ name: "Green", children: [] }] },
  },
  {
    task: "Fill in a default of a response schema",
    ...withResponse(z.object({ tags: z.array(z.string()).default([]) }), {}),
    result: { tags: [] },
  },
  {
    task: "Use `trim()` in a response schema",
    ...withResponse(z.object({ name: z.string().trim() }), { name: "Ada" }),
    result: { name: "Ada" },
  },
  {
    task: "Use `toLowerCase()` in a response schema",
    ...withResponse(z.object({ email: z.string().toLowerCase() }), { email: "a@b.example" }),
    result: { email: "a@b.example" },
  },
  {
    task: "Mask a value with `transform()` in a response schema",
    ...withResponse(z.object({ card: z.string().transform((card) => card.slice(-4)) }), {
      card: "42421234",
    }),
    result: { card: "1234" },
  },
];
