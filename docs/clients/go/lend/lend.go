// Lend opens a loan, draws 360,000 cents with a note, and repays each amount that stdin names.
package main

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"log"
	"math/big"
	mathrand "math/rand/v2"
	"os"
	"strings"
	"time"

	"example/cluster"
	pb "example/evenkeel/v1"
)

const ledger = 7001

// orderID has 48 bits of milliseconds, and then 80 random bits.
func orderID() string {
	id := make([]byte, 16)
	binary.BigEndian.PutUint64(id, uint64(time.Now().UnixMilli())<<16)
	rand.Read(id[6:])
	return new(big.Int).SetBytes(id).String()
}

func outcome(status pb.BankStatus) string {
	switch status {
	case pb.BankStatus_BANK_STATUS_CREATED:
		return "booked"
	case pb.BankStatus_BANK_STATUS_EXISTS:
		return "booked by an earlier try"
	default:
		return "refused, " + status.String()
	}
}

func run(ctx context.Context, addresses []string) error {
	servers, err := cluster.New(addresses)
	if err != nil {
		return err
	}
	defer servers.Close()
	bank := pb.NewBankClient(servers)

	borrower := fmt.Sprint(1 + mathrand.Uint64N(1<<63))
	open := &pb.OpenLoanRequest{Ledger: ledger, Borrower: borrower, Product: 1, Limit: "500000"}
	opened, err := bank.OpenLoan(ctx, open)
	if err != nil {
		return err
	}
	if opened.Status != pb.BankStatus_BANK_STATUS_CREATED && opened.Status != pb.BankStatus_BANK_STATUS_EXISTS {
		return fmt.Errorf("loan refused: %s", opened.Message)
	}
	fmt.Println("borrower", borrower)

	// Each id is made once, before the first try, so that no retry can book twice.
	note := &pb.Note{Reference: "INV-1042", Text: "Delivery van"}
	draw := &pb.DrawRequest{Ledger: ledger, Borrower: borrower, Id: orderID(), Amount: "360000", Note: note}
	drawn, err := bank.Draw(ctx, draw)
	if err != nil {
		return fmt.Errorf("draw %s may be booked: %w", draw.Id, err)
	}
	fmt.Println("draw 360000:", outcome(drawn.Status))

	words := bufio.NewScanner(os.Stdin)
	words.Split(bufio.ScanWords)
	for words.Scan() {
		repay := &pb.RepayRequest{Ledger: ledger, Borrower: borrower, Id: orderID(), Amount: words.Text()}
		repaid, err := bank.Repay(ctx, repay)
		if err != nil {
			return fmt.Errorf("repayment %s may be booked: %w", repay.Id, err)
		}
		found, err := bank.GetLoan(ctx, &pb.GetLoanRequest{Ledger: ledger, Borrower: borrower})
		if err != nil {
			return err
		}
		fmt.Printf("repay %s: %s; owes %s\n", repay.Amount, outcome(repaid.Status), found.GetLoan().GetOwed())
	}
	return words.Err()
}

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("usage: lend HOST:PORT,HOST:PORT,...")
	}
	if err := run(context.Background(), strings.Split(os.Args[1], ",")); err != nil {
		log.Fatal(err)
	}
}
