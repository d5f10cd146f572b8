// Runs franz-go's fake Kafka cluster on loopback until it is killed, for ../kfake.sh. It prints the
// bootstrap servers.
package main

import (
	"fmt"
	"log"
	"strings"

	"github.com/twmb/franz-go/pkg/kfake"
)

func main() {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(3))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(strings.Join(cluster.ListenAddrs(), ","))
	select {}
}
