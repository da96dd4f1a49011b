// @ts-nocheck: tests need no type annotations
/** Seeded documents and queries for the tests of the index. */

import { randomFractions } from "../../_internal/testing/random.ts";

export function randomFrom(seed) {
  const next = randomFractions(seed);
  const below = (count) => Math.floor(next() * count);
  const pick = (items) => items[below(items.length)];
  const many = (least, most, make) => Array.from({ length: least + below(most - least + 1) }, make);
  /** A few words are very common, as in real text. */
  const word = () => `w${Math.floor(200 ** next())}`;
  return { next, below, pick, many, word };
}

export const FIELDS = {
  title: "text",
  body: { type: "text", offsets: true },
  tag: "keyword",
  size: "long",
  price: "double",
  parts: { type: "nested", fields: { name: "text", count: "long" } },
};

export function makeDocument({ next, below, many, word }) {
  return {
    title: many(1, 4, word).join(" "),
    ...below(10) > 0 && { body: many(0, below(8) === 0 ? 120 : 25, word).join(" ") },
    tag: many(0, 3, () => `t${below(30)}`),
    ...below(5) > 0 && { size: below(3) === 0 ? many(0, 3, () => below(50)) : below(50) - 10 },
    price: Math.round(next() * 1e4) / 100,
    ...below(6) === 0 && { parts: many(1, 3, () => ({ name: word(), count: below(5) })) },
  };
}

export function makeQuery(random, depth = 0) {
  const { below, pick, many, word } = random;
  const field = pick(["title", "body", "body"]);
  const boost = pick([1, 1, 1, 0.3, 2.5]);
  const inner = (least, most) => many(least, most, () => makeQuery(random, depth + 1));
  const text = (most) => many(1, most, word).join(" ");
  const leaves = [
    () => ({ type: "term", field, value: word() }),
    () => ({ type: "match", fields: [field], text: text(6) }),
    () => ({ type: "match", fields: [field], text: text(3), operator: "and" }),
    () => ({ type: "match", fields: [field], text: text(5), minimumShouldMatch: 2 }),
    () => ({
      type: "match",
      fields: [field],
      text: text(3),
      mode: "phrase",
      slop: pick([0, 0, 2]),
    }),
    () => ({
      type: "match",
      fields: ["title^2", "body"],
      text: text(3),
      combine: pick(["best", "most", "cross"]),
    }),
    () => ({ type: "term", field: "tag", value: `t${below(30)}` }),
    () => ({ type: "prefix", field, value: `w${below(20)}` }),
    () => ({ type: "range", field: "size", gte: below(30), lt: below(60) }),
    () => ({
      type: "nested",
      path: "parts",
      query: { type: "term", field: "parts.name", value: word() },
    }),
  ];
  const branches = [
    () => ({ type: "bool", should: inner(2, 4) }),
    () => ({
      type: "bool",
      must: inner(0, 2),
      filter: inner(0, 1),
      should: inner(0, 2),
      mustNot: inner(0, 1),
    }),
    () => ({ type: "best", queries: inner(2, 3), tieBreaker: pick([0, 0.3]) }),
  ];
  return { ...pick(depth < 2 && below(2) === 0 ? branches : leaves)(), boost };
}
