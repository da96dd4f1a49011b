/** What both peers of `../requests.ts` do with `postgres`, which prepares each statement. */
import process from "node:process";
import postgres from "postgres";

const sql = postgres(process.env.DATABASE_URL);

const SPECIAL = /[&<>"']/g;
const ENTITIES = { "&": "&amp;", "<": "&lt;", ">": "&gt;", '"': "&#34;", "'": "&#39;" };

function escape(text) {
  return text.replace(SPECIAL, (character) => ENTITIES[character]);
}

export async function findProduct(id) {
  const [product] = await sql`SELECT id, name, stock FROM products WHERE id = ${id}`;
  return product;
}

export function listOrders() {
  return sql`
    SELECT orders.id, customer_id AS "customerId", note, to_json(customers) AS customer,
      to_json(ARRAY(
        SELECT item FROM (
          SELECT id, order_id AS "orderId", product_id AS "productId", quantity,
            (SELECT products FROM products WHERE id = product_id) AS product
          FROM items WHERE order_id = orders.id ORDER BY id
        ) item
      )) AS items
    FROM orders JOIN customers ON customers.id = customer_id
    ORDER BY orders.id LIMIT 20`;
}

export async function addReading({ value, takenAt, details }) {
  const [row] = await sql`
    INSERT INTO readings (value, taken_at, details)
    VALUES (${value}, ${new Date(takenAt)}, ${sql.json(details)}) RETURNING id`;
  return row;
}

export async function renderStock() {
  const products = await sql`SELECT id, name, stock FROM products ORDER BY id LIMIT 12`;
  const rows = products.map(({ id, name, stock }) =>
    `<tr><td>${id}</td><td>${escape(name)}</td><td>${stock}</td></tr>`
  );
  return `<table>${rows.join("")}</table>`;
}
