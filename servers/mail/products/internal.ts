/** The table of mail catchers, which the reader of Compose files loads without the server. */
export { PRODUCT_NAMES, PRODUCTS } from "./products.ts";
