export { isBanksTransfer } from './chart.ts';
