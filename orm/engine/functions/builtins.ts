import { defineAggregates } from "./aggregates.ts";
import { defineArrayFunctions } from "./array.ts";
import { defineBitFunctions } from "./bit.ts";
import { defineByteaFunctions } from "./bytea.ts";
import { defineCitext } from "./citext.ts";
import { defineComparisonFunctions } from "./comparison.ts";
import { defineDateTimeFunctions } from "./datetime.ts";
import { defineDateTimeCasts } from "./datetime_casts.ts";
import { defineDateTimeFields } from "./datetime_fields.ts";
import { defineEnumFunctions } from "./enum.ts";
import { defineFloatFunctions } from "./float.ts";
import { defineIntegerFunctions } from "./integer.ts";
import { defineIntervalFunctions } from "./interval.ts";
import { defineJsonAccess } from "./json_access.ts";
import { defineJsonBuilders } from "./json_build.ts";
import { defineJsonRecords } from "./json_records.ts";
import { defineJsonbFunctions } from "./jsonb.ts";
import { defineJsonbEdits } from "./jsonb_edit.ts";
import { Library } from "./library.ts";
import { defineLikeFunctions } from "./like.ts";
import { defineNumericFunctions } from "./numeric.ts";
import { defineRegexFunctions } from "./regexp.ts";
import { Registry } from "./registry.ts";
import { defineStatistics } from "./statistics.ts";
import { defineTextFunctions } from "./text.ts";
import { defineUuidFunctions } from "./uuid.ts";

let registry: Registry | undefined;

/** The built-in functions, operators and casts. All databases of a process share them. */
export function builtins(): Registry {
  if (registry !== undefined) return registry;
  const library = new Library(new Registry());
  defineAggregates(library);
  defineArrayFunctions(library);
  defineBitFunctions(library);
  defineByteaFunctions(library);
  defineCitext(library);
  defineComparisonFunctions(library);
  defineDateTimeFunctions(library);
  defineDateTimeCasts(library);
  defineDateTimeFields(library);
  defineEnumFunctions(library);
  defineFloatFunctions(library);
  defineIntegerFunctions(library);
  defineIntervalFunctions(library);
  defineJsonAccess(library);
  defineJsonBuilders(library);
  defineJsonRecords(library);
  defineJsonbEdits(library);
  defineLikeFunctions(library);
  defineNumericFunctions(library);
  defineRegexFunctions(library);
  defineStatistics(library);
  defineTextFunctions(library);
  defineUuidFunctions(library);
  // The casts of jsonb build on those of numeric.
  defineJsonbFunctions(library);
  return registry = library.registry;
}
