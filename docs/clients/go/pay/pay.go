// Pay opens a wallet with 10,000 cents, and pays from it each amount that stdin names.
package main

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"log"
	"math/big"
	"os"
	"strings"
	"time"

	"example/cluster"
	pb "example/evenkeel/v1"
)

const eur = 978

// accountID has random high bits, which spread accounts over the units.
func accountID() []byte {
	id := make([]byte, 16)
	rand.Read(id)
	return id
}

// transferID has 48 bits of milliseconds, and then 80 random bits.
func transferID() []byte {
	id := make([]byte, 16)
	binary.BigEndian.PutUint64(id, uint64(time.Now().UnixMilli())<<16)
	rand.Read(id[6:])
	return id
}

func openAccount(ctx context.Context, ledger pb.LedgerClient, flag pb.AccountFlag) ([]byte, error) {
	account := &pb.Account{Id: accountID(), Ledger: eur, Code: 1, Flags: uint32(flag)}
	request := &pb.CreateAccountsRequest{Accounts: []*pb.Account{account}}
	response, err := ledger.CreateAccounts(ctx, request)
	if err != nil {
		return nil, err
	}
	switch status := response.Results[0].Status; status {
	case pb.AccountStatus_ACCOUNT_STATUS_CREATED, pb.AccountStatus_ACCOUNT_STATUS_EXISTS:
		return account.Id, nil
	default:
		return nil, fmt.Errorf("account refused: %s", status)
	}
}

func book(
	ctx context.Context, ledger pb.LedgerClient, debit, credit []byte, cents *big.Int,
) (string, error) {
	// The id is made once, before the first try, so that no retry can book twice.
	transfer := &pb.Transfer{
		Id:              transferID(),
		DebitAccountId:  debit,
		CreditAccountId: credit,
		Amount:          cents.FillBytes(make([]byte, 16)),
		Ledger:          eur,
		Code:            1,
	}
	request := &pb.CreateTransfersRequest{Transfers: []*pb.Transfer{transfer}}
	response, err := ledger.CreateTransfers(ctx, request)
	if err != nil {
		return "", fmt.Errorf("transfer %#x may be booked: %w", transfer.Id, err)
	}
	switch status := response.Results[0].Status; status {
	case pb.TransferStatus_TRANSFER_STATUS_CREATED:
		return "booked", nil
	case pb.TransferStatus_TRANSFER_STATUS_EXISTS:
		return "booked by an earlier try", nil
	default:
		return "refused, " + status.String(), nil
	}
}

func balance(ctx context.Context, ledger pb.LedgerClient, account []byte) (*big.Int, error) {
	response, err := ledger.GetAccountBalance(ctx, &pb.GetAccountBalanceRequest{AccountId: account})
	if err != nil {
		return nil, err
	}
	credits := new(big.Int).SetBytes(response.GetBalances().GetCreditsPosted())
	debits := new(big.Int).SetBytes(response.GetBalances().GetDebitsPosted())
	return credits.Sub(credits, debits), nil
}

func run(ctx context.Context, addresses []string) error {
	servers, err := cluster.New(addresses)
	if err != nil {
		return err
	}
	defer servers.Close()
	ledger := pb.NewLedgerClient(servers)

	bank, err := openAccount(ctx, ledger, pb.AccountFlag_ACCOUNT_FLAG_NONE)
	if err != nil {
		return err
	}
	wallet, err := openAccount(ctx, ledger, pb.AccountFlag_ACCOUNT_FLAG_DEBITS_MUST_NOT_EXCEED_CREDITS)
	if err != nil {
		return err
	}
	outcome, err := book(ctx, ledger, bank, wallet, big.NewInt(10_000))
	if err != nil {
		return err
	}
	fmt.Printf("wallet %#x\ndeposit 10000: %s\n", wallet, outcome)

	words := bufio.NewScanner(os.Stdin)
	words.Split(bufio.ScanWords)
	for words.Scan() {
		cents, ok := new(big.Int).SetString(words.Text(), 10)
		if !ok || cents.Sign() < 0 || cents.BitLen() > 128 {
			return fmt.Errorf("%s is no amount: give whole cents, such as 2500", words.Text())
		}
		outcome, err := book(ctx, ledger, wallet, bank, cents)
		if err != nil {
			return err
		}
		left, err := balance(ctx, ledger, wallet)
		if err != nil {
			return err
		}
		fmt.Printf("pay %s: %s; balance %s\n", cents, outcome, left)
	}
	return words.Err()
}

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("usage: pay HOST:PORT,HOST:PORT,...")
	}
	if err := run(context.Background(), strings.Split(os.Args[1], ",")); err != nil {
		log.Fatal(err)
	}
}
