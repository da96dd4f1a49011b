/** The page of the JSX benchmark, which compiles it once for each library and transform. */

export interface Order {
  id: number;
  customer: string;
  email: string;
  note: string;
  total: string;
  isPaid: boolean;
}

function Row({ order }: { order: Order }) {
  return (
    <tr class={order.isPaid ? "paid" : "open"} data-id={order.id}>
      <td>{order.id}</td>
      <td>
        <a href={`/orders/${order.id}`} title={order.email}>{order.customer}</a>
      </td>
      <td class="note">{order.note}</td>
      <td class="number">{order.total}</td>
      <td>
        <input type="checkbox" name="paid" checked={order.isPaid} />
      </td>
    </tr>
  );
}

function Page({ title, orders }: { title: string; orders: Order[] }) {
  return (
    <html lang="en">
      <head>
        <meta charset="utf-8" />
        <title>{title}</title>
      </head>
      <body>
        <h1>{title}</h1>
        <table>
          <tbody>{orders.map((order) => <Row key={order.id} order={order} />)}</tbody>
        </table>
      </body>
    </html>
  );
}

export const page = (orders: Order[]) => <Page title="Orders" orders={orders} />;
