import { DETACHED } from "../execution/executor.ts";
import { Select } from "../query.ts";
import type { ViewBuilder } from "../view.ts";
import type { SelectionFields } from "./mapper.ts";

/** Builds the queries of views and policies, which belong to no database. */
export const VIEW_BUILDER = {
  select: (fields?: SelectionFields) => new Select(DETACHED, { fields }),
} as ViewBuilder;
