import { h, render } from 'preact';
import { App } from './app.ts';
import { Formatter } from './text/format.ts';

const addresses = (document.body.dataset.consoles ?? '').split(' ').filter(Boolean);
const root = document.body.appendChild(document.createElement('div'));
const isProxied = 'proxied' in document.body.dataset;
render(h(App, { format: new Formatter(navigator.languages), addresses, isProxied }), root);
