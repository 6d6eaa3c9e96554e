// The Customers section: the directory, or one customer's page.

import type { VNode } from "preact";
import { route } from "../lib/route";
import { CustomerPage } from "./customer";
import { Directory } from "./directory";
import "./customers.css";

export default function Customers(): VNode {
  const [id] = route.value.parts;
  return id ? <CustomerPage key={id} id={id} /> : <Directory />;
}
