export { planCatalogsAsPostgres } from "./catalog_model.ts";
export { DEFAULT_FUNCTION_ROWS, expectedRows } from "./functions.ts";
export { planAsPostgres, scanAsPostgres } from "./model.ts";
