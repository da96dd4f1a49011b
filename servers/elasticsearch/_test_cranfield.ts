// @ts-nocheck: tests need no type annotations
/** The Cranfield collection: Cleverdon's 1,400 abstracts and 225 queries, with their judgements. */

import { SUITES } from "../../_internal/testing/suites.ts";

const FOLDER = `${SUITES}/search/cranfield`;

export function hasCranfield() {
  try {
    return Deno.statSync(FOLDER).isDirectory;
  } catch {
    return false;
  }
}

const read = (name) => Deno.readTextFileSync(`${FOLDER}/${name}`).replaceAll("\r", "");

function records(name) {
  return read(name).split(/^\.I /m).slice(1).map((record) => {
    const part = (letter) =>
      new RegExp(`^\\.${letter}\n([^]*?)(?=^\\.[TABW]\n|$(?!\n))`, "m").exec(record)?.[1] ?? "";
    return { id: `${parseInt(record)}`, title: part("T"), text: part("W") };
  });
}

/** Each query has its `text` and the set of `relevant` ids. */
export function readCranfield() {
  const judgements = read("cranqrel").trim().split("\n").map((line) => line.trim().split(/\s+/));
  const queries = records("cran.qry").map(({ text }, place) => ({
    text,
    relevant: new Set(
      judgements.filter(([query, , code]) => query === `${place + 1}` && code >= 1).map(([, id]) =>
        id
      ),
    ),
  }));
  return { documents: records("cran.all.1400"), queries };
}

/** The nDCG@10 and the average precision of some hits. */
export function judge(hits, relevant) {
  const ranks = hits.flatMap(({ id }, rank) => relevant.has(id) ? [rank] : []);
  const gain = (all) =>
    all.reduce((sum, rank) => sum + (rank < 10 ? 1 / Math.log2(rank + 2) : 0), 0);
  return {
    ndcg: gain(ranks) / gain([...relevant].map((_, rank) => rank)),
    precision: ranks.reduce((sum, rank, before) => sum + (before + 1) / (rank + 1), 0) /
      relevant.size,
  };
}
